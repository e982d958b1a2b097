// SPDX-License-Identifier: Apache-2.0
#include "engine/maintenance/compactor.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <utility>

#include "engine/keyspace/value.h"
#include "engine/memory/span.h"
#include "engine/replica/replica.h"

namespace dyno {
namespace {

constexpr auto kBudget = std::chrono::microseconds(200);
constexpr auto kUrgentBudget = std::chrono::microseconds(1000);
// Keys visited between two looks at the clock, some tens of microseconds apart if all are moved.
constexpr uint32_t kKeysAtOnce = 64;
// A script may hold a slot for long; after so many calls the slot is left to the next choice.
constexpr uint32_t kRefusalsMax = 10;

// Calls of choose() between two choices, at most: half a minute.
constexpr uint32_t kPauseMax = 300;
// A choice of less than this part of all spans is too small for the next one to follow at once.
constexpr size_t kWorthPart = 32;
// One of this part, and of so many spans, is urgent.
constexpr size_t kUrgentPart = 8;
constexpr size_t kUrgentSpansMin = 128;
// A pause ends when the unused bytes of spans have grown by this part of the used ones.
constexpr int64_t kEmptierPart = 16;
// Objects that keep growing leave their spans by themselves. So while the data set grows, this part
// of it and so many bytes may lie unused.
constexpr int64_t kGrowingPart = 8;
constexpr int64_t kGrowingBytes = int64_t{8} << 20;

// Counts the choices that found any spans.
std::atomic<uint64_t> choices{0};
std::atomic<bool> is_urgent{false};

// The state of choose(), which only one thread calls.
struct Pace {
  uint64_t moved = 0;        // Objects moved before the last choice.
  int64_t unused_bytes = 0;  // The least since then.
  uint32_t pause = 0;        // Calls between the last choice and the next.
  uint32_t left = 0;         // Calls left until the next choice.
} pace;
int64_t last_used_bytes = 0;

}  // namespace

Compactor::Compactor(Keyspace& keyspace, uint32_t begin_slot, uint32_t end_slot)
    : keyspace_(keyspace), begin_(begin_slot), end_(end_slot), next_(begin_slot) {}

void Compactor::choose() {
  const int64_t used_bytes = memory::small_used_bytes();
  const int64_t unused_bytes = memory::span_bytes() - used_bytes;
  pace.unused_bytes = std::min(pace.unused_bytes, unused_bytes);
  const bool grows = used_bytes > std::exchange(last_used_bytes, used_bytes);
  if (grows && unused_bytes < used_bytes / kGrowingPart + kGrowingBytes) return;
  const bool is_emptier = unused_bytes - pace.unused_bytes > used_bytes / kEmptierPart;
  if (pace.left != 0 && !is_emptier) {
    --pace.left;
    return;
  }
  // Stray spans are not refilled, so none are chosen after a choice that achieved little.
  const size_t chosen = memory::choose_thin_spans(pace.pause == 0 || is_emptier);
  const auto spans = static_cast<size_t>(memory::span_bytes()) / memory::kSpanBytes;
  const uint64_t moved = memory::moved_objects();
  const bool is_worth = is_emptier || (moved != pace.moved && chosen >= spans / kWorthPart);
  is_urgent.store(is_worth && chosen >= std::max(spans / kUrgentPart, kUrgentSpansMin),
                  std::memory_order_relaxed);
  if (chosen == 0) return;
  choices.fetch_add(1, std::memory_order_relaxed);
  const uint32_t pause = is_worth ? 0 : std::min(4 * pace.pause + 3, kPauseMax);
  pace = {moved, unused_bytes, pause, pause};
}

void Compactor::run(Replica* replica) {
  uint64_t choice = choices.load(std::memory_order_relaxed);
  if (choice != seen_choice_) {
    seen_choice_ = choice;
    left_ = end_ - begin_;
  }
  if (left_ == 0) return;
  const auto end = std::chrono::steady_clock::now() +
                   (is_urgent.load(std::memory_order_relaxed) ? kUrgentBudget : kBudget);
  do {
    Slot& slot = keyspace_.slot(static_cast<SlotIndex>(next_));
    if (const SlotLock::Guard lock = slot.lock.guard_soon()) {
      walk_.refusals = 0;
      step(slot, replica);
      if (!walk_.is_done()) continue;
    } else if (++walk_.refusals < kRefusalsMax) {
      return;
    }
    walk_ = {};
    --left_;
    if (++next_ == end_) next_ = begin_;
  } while (left_ != 0 && std::chrono::steady_clock::now() < end);
}

void Compactor::step(Slot& slot, Replica* replica) {
  if (replica == nullptr) walk_.has_seen_records = true;
  if (!walk_.values.empty()) return step_value();
  if (!walk_.has_seen_keys) return step_keys(slot);
  if (replica == nullptr) return;
  ReplicaSlot& records = replica->slot(static_cast<SlotIndex>(next_));
  if (walk_.records.empty()) {
    walk_.position = records.leave_thin_spans(walk_.position, &walk_.records);
    walk_.has_seen_records = walk_.position == 0;
    return;
  }
  const RecordParts parts = ReplicaSlot::large_parts(records.find(walk_.records.back()));
  walk_.cursor = parts.leave_thin_spans(walk_.cursor);
  if (walk_.cursor == 0) walk_.records.pop_back();
}

void Compactor::step_keys(Slot& slot) {
  // All are prefetched before the first is read.
  static thread_local std::vector<const Entry*> entries;
  entries.clear();
  walk_.position = static_cast<uint32_t>(
      slot.table.leave_thin_spans(walk_.position, kKeysAtOnce, [](const Entry* entry) {
        __builtin_prefetch(entry);
        entries.push_back(entry);
      }));
  walk_.has_seen_keys = walk_.position == 0;
  for (const Entry* entry : entries) {
    if (entry->encoding() != Encoding::kLarge) continue;
    walk_.values.push_back({entry->db(), std::string(entry->key())});
  }
}

void Compactor::step_value() {
  const auto& [db, name] = walk_.values.back();
  const uint64_t* word = keyspace_.find_word(keyspace_.hash(name), db, name);
  Entry* entry = word == nullptr ? nullptr : EntryTable::node(*word);
  const bool is_large = entry != nullptr && entry->encoding() == Encoding::kLarge;
  const auto compact = is_large ? value_ops(entry).compact : nullptr;
  walk_.cursor = compact == nullptr ? 0 : compact(entry, walk_.cursor);
  if (walk_.cursor == 0) walk_.values.pop_back();
}

}  // namespace dyno
