// SPDX-License-Identifier: Apache-2.0
#include "src/storage/log/known_records.h"

#include <algorithm>
#include <cstring>

#include "protocol/peer_message.h"
#include "src/storage/log/record_names.h"

namespace dyno {

std::string bytes_of_stamp(Stamp stamp) {
  std::string bytes(sizeof(stamp), '\0');
  std::memcpy(bytes.data(), &stamp, sizeof(stamp));
  return bytes;
}

Stamp stamp_of_bytes(std::string_view bytes) {
  Stamp stamp = 0;
  if (bytes.size() == sizeof(stamp)) std::memcpy(&stamp, bytes.data(), sizeof(stamp));
  return stamp;
}

std::string KnownData::bytes() const {
  return bytes_of_stamp(complete) + bytes_of_stamp(horizon);
}

bool KnownData::read(std::string_view bytes) {
  if (bytes.size() != 2 * sizeof(Stamp)) return false;
  complete = stamp_of_bytes(bytes.substr(0, sizeof(Stamp)));
  horizon = stamp_of_bytes(bytes.substr(sizeof(Stamp)));
  return true;
}

void add_lineage(const Lineage& lineage, RocksStore::Batch* batch) {
  GapList gaps = lineage.gaps;
  std::string bytes;
  append_extension(kGapsTag, gaps, &bytes);
  batch->put(record_names::kGaps, bytes);
  batch->put(record_names::kBorn, std::to_string(lineage.born));
}

void KnownRecords::begin(const KnownData& known) {
  wanted_ = written_ = known;
  note_kept();
}

Stamp KnownRecords::raise(Stamp complete, Stamp horizon) {
  const std::lock_guard lock(mutex_);
  wanted_.complete = std::max(wanted_.complete, complete);
  wanted_.horizon = std::max(wanted_.horizon, horizon);
  return std::min(complete, kept_complete_.load());
}

void KnownRecords::set_lineage(const Lineage& lineage) {
  const std::lock_guard lock(mutex_);
  wanted_.lineage = lineage;
  was_stale_.store(lineage.was_stale);
  dropped_.store(lineage.dropped);
}

KnownData KnownRecords::wanted() const {
  const std::lock_guard lock(mutex_);
  return wanted_;
}

bool KnownRecords::is_news(const KnownData& known) const {
  return known.complete > written_.complete || known.lineage != written_.lineage;
}

bool KnownRecords::is_due(const KnownData& known) const {
  constexpr int64_t kEveryMs = 5000;
  return stamp_ms(known.complete) - stamp_ms(written_.complete) >= kEveryMs ||
         known.lineage != written_.lineage;
}

// A restart that misses tombstones must also find the horizon up to which they went.
void KnownRecords::add_horizon(Stamp horizon, RocksStore::Batch* batch) const {
  // A later one comes with the data that it belongs to: rules 2 and 14 of
  // ring/repair/completeness/completeness.h.
  horizon = std::min(horizon, written_.complete);
  if (horizon <= written_.horizon) return;
  batch->put(record_names::kKnown, KnownData{written_.complete, horizon}.bytes());
}

// With every write for as long as it applies, so that no failure of the disk can leave it behind.
void KnownRecords::add_dropped(RocksStore::Batch* batch) const {
  const Stamp dropped = dropped_.load();
  if (dropped == 0 || dropped < kept_complete_.load()) return;
  batch->put(record_names::kDropped, bytes_of_stamp(dropped));
  batch->put(record_names::kWasStale, was_stale_.load() ? "1" : "");
}

void KnownRecords::add_known(const KnownData& known, RocksStore::Batch* batch) const {
  if (known.complete > written_.complete) batch->put(record_names::kKnown, known.bytes());
  if (known.lineage != written_.lineage) add_lineage(known.lineage, batch);
}

void KnownRecords::note_kept(const KnownData& known) {
  kept_complete_.store(known.complete);
  kept_horizon_ = known.horizon;
}

// Without a lineage, so that the next write has it again.
void KnownRecords::note_lost() {
  written_ = {kept_complete_.load(), kept_horizon_};
}

}  // namespace dyno
