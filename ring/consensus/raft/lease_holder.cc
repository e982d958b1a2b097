// SPDX-License-Identifier: Apache-2.0
#include "ring/consensus/raft/lease_holder.h"

#include <algorithm>
#include <utility>

#include "ring/core/planted_fault.h"

namespace dyno {
namespace {

// After the last read.
constexpr int64_t kWantedUs = 2000 * kMicrosPerMs;
constexpr int64_t kAskEveryUs = 50 * kMicrosPerMs;

}  // namespace

void LeaseHolder::handle_append(const Append& message, uint64_t commit) {
  // A link that the leader has given up may still bring a lease that it has revoked since.
  if (message.term == term_ && message.serial <= serial_) return;
  if (std::exchange(term_, message.term) != term_) drop();
  serial_ = message.serial;
  // The leader may have committed those entries without this member, or have run the others before
  // it knew of a reader (LeaderState::has_readers()).
  const bool lacks_entries =
      commit < message.commit || (!lease_->is_held() && log_.last() < message.last);
  if (message.reads_until_us == 0 || lacks_entries) return drop();
  until_us_ = message.reads_until_us;
  leader_ms_ = message.unix_ms;
}

void LeaseHolder::drop() {
  until_us_ = ReadLease::kNone;
  if (lease_->is_held()) lease_->until_us_.store(ReadLease::kNone);
}

void LeaseHolder::advance(Now now, const Facts& facts) {
  if (lease_->has_reader_.load() && lease_->has_reader_.exchange(false)) {
    wanted_until_us_ = now.mono_us + kWantedUs;
  }
  expired_ms_ = std::max(expired_ms_, facts.expired_ms);
  is_sound_ = facts.is_sound && facts.term == term_;
  // With a clock that was ahead, it may have removed keys that the leader still has.
  if (!is_sound_ || now.mono_us >= until_us_ || expired_ms_ > leader_ms_) return drop();
  lease_->is_held() ? mark_entries() : begin(facts.applied);
  lease_->applied_.store(facts.applied);
  lease_->leader_ms_.store(leader_ms_);
  lease_->until_us_.store(until_us_);
}

int64_t LeaseHolder::ask(Now now) {
  if (!is_sound_ || now.mono_us >= wanted_until_us_ || now.mono_us < next_ask_us_) return 0;
  next_ask_us_ = now.mono_us + kAskEveryUs;
  return now.mono_us;
}

// A reader may still be looking at the marks of the last lease, so none is cleared on the way.
void LeaseHolder::begin(uint64_t applied) {
  const Undecided former = std::exchange(undecided_, {});
  for (const auto& [id, open] : open_.all()) {
    if (open.kind != TransactionRecord::Kind::kDecided) pin(id, open.frames);
  }
  marked_ = std::max(applied, log_.base());
  mark_entries();
  for (const auto& [id, places] : former) unpin(places, log_.last());
  // Those of entries that have left the log.
  for (std::atomic<uint64_t>& mark : lease_->marks_) {
    const uint64_t index = mark.load(std::memory_order_relaxed);
    if (index > log_.last() && index != ReadLease::kUndecided) mark.store(log_.last());
  }
}

void LeaseHolder::mark_entries() {
  while (marked_ < log_.last() && !is_planted(PlantedFault::kReadsUnmerged)) {
    const LogEntry& entry = *log_.at(++marked_);
    for (const Place place : places_in(entry.frames)) {
      std::atomic<uint64_t>& mark = lease_->marks_[place];
      const uint64_t index = std::max(mark.load(std::memory_order_relaxed), entry.index);
      mark.store(index, std::memory_order_release);
    }
    for_each_record(entry.records, [&](const TransactionRecord& record) {
      if (record.kind == TransactionRecord::Kind::kWrote) pin(record.id, record.frames);
      if (record.kind < TransactionRecord::Kind::kDecided) return;
      if (const auto ended = undecided_.extract(record.id)) unpin(ended.mapped(), entry.index);
    });
  }
}

const std::vector<ReadLease::Place>& LeaseHolder::places_in(std::string_view frames) {
  tokens_.clear();
  places_.clear();
  if (!store_.list_tokens(frames, &tokens_)) places_.push_back(ReadLease::kOfAll);
  for (const Token token : tokens_) places_.push_back(ReadLease::place_of(token));
  return places_;
}

void LeaseHolder::pin(TransactionId id, std::string_view frames) {
  if (is_planted(PlantedFault::kReadsUndecided)) return;
  std::vector<Place>& places = undecided_[id];
  for (const Place place : places_in(frames)) {
    places.push_back(place);
    if (pins_[place]++ == 0) lease_->marks_[place].store(ReadLease::kUndecided);
  }
}

void LeaseHolder::unpin(const std::vector<Place>& places, uint64_t index) {
  for (const Place place : places) {
    if (--pins_.at(place) != 0) continue;
    pins_.erase(place);
    lease_->marks_[place].store(index);
  }
}

}  // namespace dyno
