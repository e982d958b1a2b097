// SPDX-License-Identifier: Apache-2.0
#include "engine/maintenance/expirer.h"

#include <algorithm>
#include <array>
#include <bit>
#include <optional>
#include <string>
#include <utility>

#include "engine/base/stats.h"
#include "engine/base/system_clock.h"
#include "engine/keyspace/reclaimer.h"
#include "engine/keyspace/slot_side.h"
#include "engine/keyspace/value.h"
#include "engine/maintenance/evictor.h"
#include "engine/types/hash/timed_elements.h"

namespace dyno {
namespace {

// Keys looked at under one hold of a slot's lock.
constexpr uint32_t kPieceKeys = 256;
// The time that hashes with many due fields may take under one hold.
constexpr int64_t kHashesUs = 500;
// A sweep returns to unfinished hashes so often. Then the other slots have their turn first.
constexpr uint32_t kReturnsMax = 32;
// At an effort of 1: a sweep is worth it when one in kWorthwhileShare of the keys with a deadline
// is due. Otherwise a due key may wait for kWaitMs, or for the slot's patience if that is longer.
// After a sweep that was not worth it, the slot rests for that patience, at most kRestMsMax: new
// deadlines do not bring the next sweep forward meanwhile.
constexpr uint32_t kWorthwhileShare = 20;
constexpr int64_t kWaitMs = 5000;
constexpr int64_t kRestMsMax = 60'000;
// A sweep also passes the keys without a deadline. If it removes few of all, no deadline ends a
// rest of a millisecond for so many.
constexpr int64_t kWalkedPerRestMs = 10'000;

// So long that sweeps in vain of all slots together take a few percent of a processor. A slot that
// has most of all keys, since they share a hash tag, may use that share alone.
int64_t patience_ms(int64_t keys_of_slot, int64_t all_keys) {
  constexpr int64_t kMsPerKeyOfSlot = 10;
  constexpr int64_t kKeysPerMs = 500;
  return std::min(keys_of_slot * kMsPerKeyOfSlot, all_keys / kKeysPerMs);
}

}  // namespace

// When the keys of a slot fall due, just precisely enough to time the next sweep.
class DueTimes {
 public:
  void start(int64_t now_ms) { *this = DueTimes(), now_ms_ = now_ms; }

  void add(int64_t deadline_ms) {
    ++count_;
    first_ms_ = std::min(first_ms_, deadline_ms);
    auto wait = static_cast<uint64_t>(std::max<int64_t>(deadline_ms - now_ms_, 0));
    size_t bucket = std::bit_width(wait);
    if (bucket < buckets_.size()) ++buckets_[bucket];
  }

  // When the next sweep is worth it.
  [[nodiscard]] int64_t next_ms(int64_t effort, int64_t patience_ms) const {
    uint32_t worthwhile = count_ / static_cast<uint32_t>(kWorthwhileShare * effort);
    if (worthwhile <= 1) return first_ms_;
    int64_t latest = std::max(kWaitMs, patience_ms) / effort;
    if (first_ms_ > INT64_MAX - latest) return first_ms_;
    latest += std::max(first_ms_, now_ms_);
    uint32_t due = 0;
    for (size_t i = 0; i < buckets_.size(); ++i) {
      due += buckets_[i];
      if (due >= worthwhile) return std::min(latest, now_ms_ + (int64_t{1} << i));
    }
    return latest;
  }

 private:
  int64_t now_ms_ = 0;
  int64_t first_ms_ = INT64_MAX;
  uint32_t count_ = 0;
  // By the bits of the time left: up to half a minute.
  std::array<uint32_t, 16> buckets_{};
};

// A walk through one slot.
struct Expirer::Sweep {
  bool running = false;
  uint64_t position = 0;
  uint32_t visited = 0;
  uint32_t removed = 0;
  // Of all slots, also those without a deadline. Counted once in a run, if a sweep ends.
  std::optional<int64_t> all_keys;
  DueTimes due;
  std::vector<Entry*> batch;  // The keys of one piece that expire.
  // Its hashes that still have fields which were due when the sweep began. They come before the
  // next piece: as one due key each, they would seldom be worth another sweep.
  struct Unfinished {
    uint32_t position;
    int db;
    std::string name;
  };
  std::vector<Unfinished> unfinished;
  uint32_t returns = 0;
  int64_t began_ms = 0;
};

// Where a thread is in its range of slots.
struct Expirer::Share {
  uint32_t begin;
  uint32_t next;
  Sweep sweep;
};

Expirer::Expirer(Executor& executor)
    : executor_(executor), rest_until_ms_(std::make_unique<int64_t[]>(kSlotCount)) {}

Expirer::~Expirer() = default;

Expirer::Share& Expirer::share(uint32_t begin) {
  std::lock_guard lock(mutex_);
  for (auto& each : shares_) {
    if (each->begin == begin) return *each;
  }
  shares_.push_back(std::make_unique<Share>());
  shares_.back()->begin = shares_.back()->next = begin;
  return *shares_.back();
}

bool Expirer::run(uint32_t begin, uint32_t end, int64_t now_ms, int64_t budget_us) {
  if (begin >= end) return false;
  if (executor_.recorder() != nullptr) now_ms = executor_.recorder()->now_ms(now_ms);
  now_ms = std::min(now_ms, executor_.keyspace().expiry_limit_ms());
  SlotDeadlines& deadlines = executor_.keyspace().deadlines();
  Share& mine = share(begin);
  mine.sweep.all_keys.reset();
  int64_t end_us = monotonic_us() + budget_us;
  for (uint32_t walked = 0; walked < end - begin; ++walked) {
    if (!mine.sweep.running) {
      const uint32_t last = std::min(end, mine.next + (end - begin - walked)) - 1;
      const uint32_t due = deadlines.first_due(mine.next, last, now_ms);
      walked += due - std::exchange(mine.next, due);
    }
    auto index = static_cast<SlotIndex>(mine.next);
    // A rest that seems too long began before the clock was set back.
    int64_t rest_ms = rest_until_ms_[index] - now_ms;
    bool is_due = deadlines.of(index) <= now_ms && (rest_ms <= 0 || rest_ms > kRestMsMax);
    if (mine.sweep.running || is_due) {
      if (!sweep(mine, index, now_ms, end_us)) return true;
    }
    mine.next = mine.next + 1 == end ? begin : mine.next + 1;
    if (is_due && monotonic_us() >= end_us) return true;
  }
  return false;
}

bool Expirer::sweep(Share& share, SlotIndex index, int64_t now_ms, int64_t end_us) {
  Keyspace& keyspace = executor_.keyspace();
  Slot& slot = keyspace.slot(index);
  Sweep& sweep = share.sweep;
  for (;;) {
    // A script may hold the lock for long. The thread serves other slots and comes back.
    if (!slot.lock.try_lock()) return !sweep.running;
    if (!sweep.running) {
      sweep.running = true;
      sweep.position = 0;
      sweep.visited = sweep.removed = sweep.returns = 0;
      sweep.began_ms = now_ms;
      sweep.due.start(now_ms);
      // From here on it collects the deadlines that commands set during the sweep.
      keyspace.deadlines().clear(index);
    }
    sweep_piece(sweep, slot, now_ms);
    bool done = sweep.position > UINT32_MAX && sweep.unfinished.empty();
    if (done) finish(sweep, index, now_ms);
    if (executor_.recorder() != nullptr) executor_.recorder()->commit();
    const bool has_waiters = slot.side != nullptr && slot.side->has_changed();
    slot.lock.unlock();
    if (has_waiters) executor_.run_under_locks({index}, /*all=*/false, now_ms, [] {});
    if (done) return true;
    if (monotonic_us() >= end_us) return false;
  }
}

void Expirer::gather_piece(Sweep& sweep, Slot& slot) {
  sweep.batch.clear();
  if (!sweep.unfinished.empty()) {
    ++sweep.returns;
    for (const auto& [position, db, name] : std::exchange(sweep.unfinished, {})) {
      const uint64_t* word = slot.table.find(position, {name, db});
      if (word != nullptr && (EntryTable::flags(*word) & kWordHasDeadline))
        sweep.batch.push_back(EntryTable::node(*word));
    }
    return;
  }
  if (slot.deadline_count == 0) {
    sweep.position = uint64_t{1} << 32;
    return;
  }
  auto from = static_cast<uint32_t>(sweep.position);
  sweep.position = slot.table.scan(from, kPieceKeys, [&](const uint64_t* word) {
    if (!(EntryTable::flags(*word) & kWordHasDeadline)) return;
    Entry* entry = EntryTable::node(*word);
    __builtin_prefetch(entry);
    sweep.batch.push_back(entry);
  });
  sweep.visited += static_cast<uint32_t>(sweep.batch.size());
}

void Expirer::sweep_piece(Sweep& sweep, Slot& slot, int64_t now_ms) {
  gather_piece(sweep, slot);
  int64_t hashes_end_us = 0;
  for (Entry* entry : sweep.batch) {
    if (entry->is_expired(now_ms)) {
      remove(slot, entry, now_ms);
      ++sweep.removed;
      continue;
    }
    if (entry->has_deadline()) sweep.due.add(entry->deadline());
    if (!has_timed_elements(entry->type())) continue;
    int64_t next = next_element_deadline(entry);
    if (next == kNoDeadline || next > now_ms) {
      // No deadline is left, so expire_elements() clears the flag that makes sweeps visit the key.
      if (next == kNoDeadline && !entry->has_deadline()) next = expire_elements(entry, now_ms);
    } else {
      // The entry may move.
      Sweep::Unfinished hash{EntryTraits::position(entry), entry->db(), std::string(entry->key())};
      if (const int64_t at_us = monotonic_us(); hashes_end_us == 0 || at_us < hashes_end_us) {
        if (hashes_end_us == 0) hashes_end_us = at_us + kHashesUs;
        next = expire_elements(entry, now_ms);
        ++sweep.removed;
      }
      if (next != kNoDeadline && next <= sweep.began_ms && sweep.returns < kReturnsMax) {
        sweep.unfinished.push_back(std::move(hash));
        continue;
      }
    }
    if (next != kNoDeadline) sweep.due.add(next);
  }
}

void Expirer::finish(Sweep& sweep, SlotIndex index, int64_t now_ms) {
  int64_t effort = std::clamp<int64_t>(executor_.limits().active_expire_effort, 1, 10);
  if (!sweep.all_keys) sweep.all_keys = Evictor::count_keys(/*volatile_only=*/false);
  const int64_t patience = patience_ms(sweep.visited, *sweep.all_keys);
  const bool has_yielded = sweep.returns == kReturnsMax;
  int64_t next_ms = has_yielded ? now_ms : sweep.due.next_ms(effort, patience);
  executor_.keyspace().deadlines().bring_forward(index, next_ms);
  bool was_worth_it = sweep.removed * kWorthwhileShare * effort >= sweep.visited;
  int64_t rest_ms = was_worth_it ? 0 : patience / effort;
  rest_until_ms_[index] = std::min(now_ms + std::min(rest_ms, kRestMsMax), next_ms);
  const uint32_t walked = executor_.keyspace().slot(index).table.size();
  if (!has_yielded && sweep.removed * kWorthwhileShare * effort < walked) {
    rest_until_ms_[index] =
        std::max(rest_until_ms_[index], now_ms + walked / kWalkedPerRestMs / effort);
  }
  sweep.running = false;
}

void Expirer::remove(Slot& slot, Entry* entry, int64_t now_ms) {
  if (EffectRecorder* recorder = executor_.recorder(); recorder != nullptr) {
    recorder->begin_command(now_ms);
    recorder->record({.kind = EffectKind::kExpired, .db = entry->db(), .key = entry->key()});
  }
  Keyspace& keyspace = executor_.keyspace();
  uint32_t position = EntryTraits::position(entry);
  uint64_t* word = slot.table.find(position, {entry->key(), entry->db()});
  Entry* taken = keyspace.take(slot, position, word);
  keyspace.touch(slot, taken->db(), taken->key());
  if (slot.side != nullptr) slot.side->changed(taken->db(), taken->key());
  executor_.tell(events::kExpired, taken->db(), taken->key());
  keyspace.reclaimer().give(taken);
  stats().expired_keys.add();
}

int64_t Expirer::expire_elements(Entry* entry, int64_t now_ms) {
  Session session;
  ByteBuffer unread;
  Reply reply(&unread);
  Context context{executor_, executor_.keyspace(), executor_.limits(), session, reply};
  context.now_ms = now_ms;
  context.db = entry->db();
  context.effects = executor_.recorder();
  if (context.records()) context.effects->begin_command(now_ms);
  std::string name(entry->key());
  Key key(context, name, Key::Use::kPeek);
  return key.exists() ? TimedElements(key).expire(now_ms) : kNoDeadline;
}

}  // namespace dyno
