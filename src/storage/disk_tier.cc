// SPDX-License-Identifier: Apache-2.0
#include "src/storage/disk_tier.h"

#include <algorithm>
#include <utility>

#include "engine/base/replication.h"
#include "src/storage/cold/scratch_values.h"
#include "src/storage/cold/spill.h"
#include "src/storage/storage.h"

namespace dyno {

DiskTier::DiskTier(StorageContext context) : context_(std::move(context)) {}

DiskTier::~DiskTier() {
  stop();
}

std::optional<std::string> DiskTier::open(RingListener* ring, int64_t started_ms) {
  context_.ring.set(ring);
  const StorageMode mode = context_.config.storage.mode.load();
  if (mode == StorageMode::kOff) return std::nullopt;
  std::string why = mode == StorageMode::kSpill ? open_scratch() : open_durable(started_ms);
  return why.empty() ? std::nullopt : std::optional(std::move(why));
}

std::string DiskTier::open_scratch() {
  scratch_values_ = std::make_unique<ScratchValues>(context_);
  std::string why = scratch_values_->open();
  if (why.empty()) start_spill(*scratch_values_);
  return why;
}

std::string DiskTier::open_durable(int64_t started_ms) {
  if (!kHasReplication) return {};
  // First, since they may be what fills the disk.
  ScratchValues::remove_former(context_);
  PageStore::remove_former(context_);
  storage_ = std::make_unique<Storage>(context_);
  std::string why = storage_->open(started_ms);
  if (why.empty()) start_spill(storage_->values());
  return why;
}

void DiskTier::start_spill(ValueStore& values) {
  Spill::Durable durable;
  if (storage_ != nullptr) durable = {&storage_->log(), &storage_->warm_up()};
  spill_ = std::make_unique<Spill>(context_, values, durable, replica());
  spill_->start();
}

void DiskTier::start() {
  if (storage_ != nullptr) storage_->start(*spill_);
}

void DiskTier::found_ring(RingListener& ring) {
  context_.ring.set(&ring);
  if (storage_ != nullptr) storage_->found_ring();
}

// Storage hands the values that it reads to spill_, which therefore stops after the last read.
void DiskTier::stop() {
  if (storage_) storage_->quiesce();
  if (spill_) spill_->stop();
  if (storage_) storage_->stop();
}

Replica* DiskTier::replica() const {
  if (context_.ring != nullptr) return &context_.ring->replica();
  return storage_ == nullptr ? nullptr : storage_->replica();
}

bool DiskTier::is_reading() const {
  return storage_ != nullptr && !storage_->warm_up().is_done();
}

void DiskTier::look(uint64_t forwards) {
  // There is a spill in either mode of storage.
  if (spill_ == nullptr) return;
  if (spill_->repeats_reads()) context_.disk_moved();
  const bool was_stalled = watch_.is_stalled();
  const bool needed_relief = watch_.needs_relief();
  const int64_t log_us = storage_ == nullptr ? 0 : storage_->log().waited_us();
  watch_.look({.waited_us = std::max(log_us, spill_->waited_us()), .forwards = forwards});
  if (RingListener* ring = context_.ring) {
    if (watch_.needs_relief() != needed_relief) {
      ring->refuse_writes(RingListener::Refusal::kStall, !needed_relief);
    }
    // Writes that wait for room may now go to another rack.
    if (needed_relief) context_.disk_moved();
  }
  if (watch_.is_stalled() == was_stalled) return;
  context_.log.write(
      was_stalled ? LogLevel::kNotice : LogLevel::kWarning,
      was_stalled ? "the disk keeps up again" : "requests wait for the disk for seconds");
}

}  // namespace dyno
