// SPDX-License-Identifier: Apache-2.0
#include "engine/maintenance/evictor.h"

#include <algorithm>
#include <array>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "engine/base/bit_mix.h"
#include "engine/base/stats.h"
#include "engine/base/system_clock.h"
#include "engine/disk/cold_value.h"
#include "engine/keyspace/access_clock.h"
#include "engine/keyspace/reclaimer.h"
#include "engine/keyspace/slot_draw.h"
#include "engine/keyspace/slot_side.h"
#include "engine/keyspace/value.h"
#include "engine/memory/memory.h"

namespace dyno {
namespace {

// The time that one call may take.
constexpr int64_t kBudgetUs = 500;
constexpr int64_t kReclaimUs = 100;
// Calls in a thread between two updates of the memory that other threads use.
constexpr uint32_t kCallsPerSum = 16;
// Words of a slot that are searched for keys that the policy may evict before others get its lock.
constexpr uint32_t kPieceWords = 8192;
// Words that are searched for more than one such key.
constexpr uint32_t kWordsMax = 65'536;
// What looking at a slot costs, in words, whatever it holds.
constexpr uint32_t kWordsPerSlot = 64;
// After so many slots without a candidate, sample() checks whether there are any keys at all.
constexpr uint32_t kEmptySlotsMax = 64;
// Words that are searched in slots that were only glanced at, when no slot has shown a candidate.
constexpr uint32_t kClosingWordsMax = 1 << 19;
// A stretch of a table that is meant to have so many keys fits into a batch, as a rule.
constexpr uint32_t kWholeStretchKeys = 32;
constexpr int64_t kPositions = int64_t{1} << 32;  // In a table.

uint64_t draw() {
  static thread_local uint64_t state = element_seed() ^ reinterpret_cast<uintptr_t>(&state);
  return split_mix(&state);
}

// About what a large collection in memory takes; 0 for other values.
int64_t large_bytes(const Entry* entry) {
  constexpr size_t kSamples = 4;
  if (entry->encoding() != Encoding::kLarge) return 0;
  return static_cast<int64_t>(value_ops(entry).memory_bytes(entry, kSamples));
}

// Waits for short commands, also for one whose thread has lost its processor, but not for a script.
SlotLock::Guard lock_soon(Slot& slot) {
  constexpr int kYields = 8;
  for (int i = 0; i < kYields; ++i) {
    if (auto guard = slot.lock.guard_soon()) return guard;
    std::this_thread::yield();
  }
  return {};
}

}  // namespace

// Where a call of sample() is.
struct Evictor::Search {
  int wanted;
  bool has_found = false;
  bool is_mixed = false;  // It has met keys that have to stay: the first few may all be such.
  bool glances = true;    // It leaves a slot that begins with those.
  uint32_t words = 0;     // Searched so far.
  uint32_t position = 0;  // In the current slot.
  int64_t left = 0;       // How many of that slot's positions remain.

  // One key is enough where they are rare.
  [[nodiscard]] bool goes_on() const {
    return wanted > 0 && (has_found ? words < kWordsMax : glances || words < kClosingWordsMax);
  }
};

// The worst keys seen lately, best to evict last.
class Evictor::Pool {
 public:
  static constexpr size_t kSize = 16;

  void add(int64_t score, const Entry* entry) {
    if (candidates_.size() == kSize && score <= candidates_.front().score) return;
    for (const Candidate& each : candidates_) {
      if (each.db == entry->db() && each.key == entry->key()) return;
    }
    if (candidates_.size() == kSize) candidates_.erase(candidates_.begin());
    auto at = std::upper_bound(candidates_.begin(), candidates_.end(), score,
                               [](int64_t s, const Candidate& each) { return s < each.score; });
    candidates_.insert(at, {score, entry->db(), std::string(entry->key())});
  }
  [[nodiscard]] bool empty() const { return candidates_.empty(); }
  [[nodiscard]] size_t size() const { return candidates_.size(); }
  [[nodiscard]] Candidate take_worst() {
    Candidate worst = std::move(candidates_.back());
    candidates_.pop_back();
    return worst;
  }
  // Scores of different policies cannot be compared.
  void adapt(EvictionPolicy policy, const void* owner) {
    if (policy == policy_ && owner == owner_) return;
    candidates_.clear();
    policy_ = policy;
    owner_ = owner;
  }

 private:
  std::vector<Candidate> candidates_;
  EvictionPolicy policy_ = EvictionPolicy::kNoEviction;
  const void* owner_ = nullptr;
};

Evictor::Pool& Evictor::pool() {
  static thread_local Pool own;
  return own;
}

Evictor::Evictor(Executor& executor, bool moves) : executor_(executor), moves_(moves) {}

int64_t Evictor::count_keys(bool volatile_only) {
  return sum_stats([&](ThreadStats& s) { return (volatile_only ? s.deadlines : s.keys).sum(); });
}

int64_t Evictor::used_bytes() const {
  return memory::used_bytes() - leaving_bytes_.load(std::memory_order_relaxed) +
         (other_bytes_ != nullptr ? other_bytes_(other_argument_) : 0);
}

int64_t Evictor::estimated_bytes() const {
  struct View {
    const Evictor* owner = nullptr;
    uint32_t calls = 0;
    int64_t sum = 0;  // Of everything but this thread's own objects.
  };
  static thread_local View view;
  int64_t own = memory::thread_used_bytes();
  if (view.owner != this || ++view.calls >= kCallsPerSum) {
    view.owner = this;
    view.calls = 0;
    view.sum = used_bytes() - own;
  }
  return view.sum + own;
}

bool Evictor::make_room() {
  int64_t limit = executor_.limits().maxmemory_bytes;
  if (limit <= 0 || estimated_bytes() <= limit) return true;
  return evict_until(limit, SlotLock::kForEver);
}

void Evictor::go_on() {
  const int64_t limit = executor_.limits().maxmemory_bytes;
  if (limit > 0) (void)evict_until(limit, /*patience_us=*/0);
}

bool Evictor::evict_until(int64_t limit, int64_t patience_us) {
  const int64_t end_us = monotonic_us() + kBudgetUs;
  Reclaimer& reclaimer = executor_.keyspace().reclaimer();
  int64_t now_ms = unix_time_ms();
  if (executor_.recorder() != nullptr) now_ms = executor_.recorder()->now_ms(now_ms);
  bool can_evict = executor_.limits().policy() != EvictionPolicy::kNoEviction;
  bool progress = false;
  while (used_bytes() > limit) {
    // This thread may have been preempted: it tries at least once before it runs out of time.
    if (progress && monotonic_us() >= end_us) {
      is_unfinished_.store(true);
      return true;
    }
    if (reclaimer.pending() > 0) {
      static_cast<void>(reclaimer.run(kReclaimUs));
      progress = true;
      continue;
    }
    // What a flush has removed is about to be freed.
    if (executor_.keyspace().sweep().is_running()) return true;
    // Several at a time, since summing over all threads costs more than evicting a small key.
    for (int i = 0; i < 8; ++i) {
      if (!can_evict || !evict_one(now_ms, patience_us)) return false;
      progress = true;
      // A large value is freed in slices: its memory counts until then.
      if (estimated_bytes() <= limit || reclaimer.pending() > 0) break;
    }
  }
  return true;
}

EvictionPolicy Evictor::policy() const {
  EvictionPolicy policy = executor_.limits().policy();
  if (!moves_) return policy;
  switch (policy) {
    case EvictionPolicy::kVolatileLfu:
    case EvictionPolicy::kAllKeysLfu:
      return EvictionPolicy::kAllKeysLfu;
    case EvictionPolicy::kVolatileRandom:
    case EvictionPolicy::kAllKeysRandom:
      return EvictionPolicy::kAllKeysRandom;
    default:
      return EvictionPolicy::kAllKeysLru;
  }
}

bool Evictor::may_move(const Entry* entry) const {
  size_t bytes = 0;
  const DiskForm form = disk_form(entry, &bytes, Scrutiny::kGlance);
  if (form == DiskForm::kNone) return false;
  return form == DiskForm::kPages || !is_needed_ || !is_needed_(entry);
}

int64_t Evictor::score(const Entry* entry, int64_t now_ms) const {
  // Old keys that have to stay would otherwise be found again and again, instead of others.
  if (moves_ && !may_move(entry)) return -1;
  if (is_volatile(policy()) && !entry->has_deadline()) return -1;
  if (!moves_ && executor_.keyspace().is_blessed(entry->db(), entry->key())) return -1;
  if (leaves_volatile_ && entry->has_deadline() && is_volatile(executor_.limits().policy()) &&
      !executor_.keyspace().is_blessed(entry->db(), entry->key())) {
    return -1;
  }
  switch (policy()) {
    case EvictionPolicy::kVolatileLru:
    case EvictionPolicy::kAllKeysLru:
    case EvictionPolicy::kVolatileLrm:
    case EvictionPolicy::kAllKeysLrm:
      return idle_seconds(entry, now_ms);
    case EvictionPolicy::kVolatileLfu:
    case EvictionPolicy::kAllKeysLfu:
      return 255 - lfu_counter(entry, executor_.limits(), now_ms);
    case EvictionPolicy::kVolatileTtl:
      return INT64_MAX - entry->deadline();
    case EvictionPolicy::kVolatileRandom:
    case EvictionPolicy::kAllKeysRandom:
      return 0;
    case EvictionPolicy::kNoEviction:
      return -1;
  }
  return -1;
}

size_t Evictor::gather(const Slot& slot, Search* search, Batch* batch) const {
  // Neighbours in a table are as random as any other keys, and cost less.
  const bool volatile_only = is_volatile(policy());
  const size_t wanted = search->is_mixed ? batch->size() : static_cast<size_t>(search->wanted);
  const auto step = search->is_mixed
                        ? kWholeStretchKeys
                        : static_cast<uint32_t>(volatile_only ? batch->size() : wanted);
  size_t count = 0;
  for (uint32_t words = 0; count == 0 && search->left > 0 && words < kPieceWords; words += step) {
    const uint64_t next = slot.table.scan(search->position, step, [&](const uint64_t* word) {
      if (volatile_only && !(EntryTable::flags(*word) & kWordHasDeadline)) return;
      if (count == wanted || (moves_ && (EntryTable::flags(*word) & kWordCold))) return;
      (*batch)[count] = EntryTable::node(*word);
      __builtin_prefetch((*batch)[count++]);
    });
    search->left -= static_cast<int64_t>(next - search->position);
    search->position = static_cast<uint32_t>(next);  // After the last one comes the first.
    search->words += std::min<uint32_t>(step, slot.table.size());
  }
  return count;
}

bool Evictor::sample_slot(SlotIndex index, int64_t now_ms, Search* search, Pool* pool) const {
  Slot& slot = executor_.keyspace().slot(index);
  Batch batch;
  search->left = kPositions;
  while (search->goes_on() && search->left > 0) {
    const auto lock = lock_soon(slot);
    if (!lock) return false;
    const uint32_t keys = is_volatile(policy()) ? slot.deadline_count : slot.table.size();
    if (keys == 0 || (moves_ && keys == executor_.keyspace().cold_count(index))) {
      search->left = 0;
    } else if (search->left == kPositions) {
      // Takes all keys of a small table once.
      const bool takes_all = static_cast<int>(slot.table.size()) <= search->wanted;
      search->position = takes_all ? 0 : static_cast<uint32_t>(draw());
    }
    const size_t count = gather(slot, search, &batch);
    const bool was_mixed = search->is_mixed;
    for (size_t i = 0; i < count && search->wanted > 0; ++i) {
      const int64_t s = score(batch[i], now_ms);
      search->is_mixed |= s < 0;
      if (s < 0) continue;
      pool->add(s, batch[i]);
      --search->wanted;
      search->has_found = true;
    }
    if (count == 0 || search->has_found) continue;
    if (!was_mixed) {
      search->left = kPositions;  // Only the first few of that stretch were looked at.
    } else if (search->glances) {
      // Hashes whose fields expire look like keys that do, and one slot may have very many.
      break;
    }
  }
  return true;
}

bool Evictor::sample(Pool* pool, int wanted, int64_t now_ms, int64_t patience_us) {
  static thread_local SlotDraw slots;
  const bool volatile_only = is_volatile(policy());
  // When memory is full, every command comes here, and a look at all slots takes long.
  if (slots.found_none() && count_keys(volatile_only) <= 0) return false;
  const auto of = moves_          ? SlotDraw::Of::kWarm
                  : volatile_only ? SlotDraw::Of::kVolatile
                                  : SlotDraw::Of::kAll;
  const auto start = slots.draw(executor_.keyspace(), of, draw(), now_ms);
  if (!start) return false;
  Search search{.wanted = wanted};
  Slot* held = nullptr;  // Locked, perhaps for long; other slots usually have keys, too.
  std::vector<SlotIndex> glanced_at;
  // Odd, so it reaches all slots. Neighbours may have been read from disk together, and so may all
  // lack candidates; and the same successors of a large slot would lose all their keys.
  const auto stride = static_cast<uint32_t>(draw() % kSlotCount) | 1;
  for (uint32_t i = 0; i < kSlotCount && search.goes_on(); ++i) {
    if (i == kEmptySlotsMax && !search.has_found && count_keys(volatile_only) <= 0) return false;
    const auto index = static_cast<SlotIndex>((*start + i * stride) % kSlotCount);
    search.words += kWordsPerSlot;
    if (!sample_slot(index, now_ms, &search, pool)) {
      held = &executor_.keyspace().slot(index);
    } else if (!search.has_found) {
      if (i == 0) slots.miss();
      if (search.left > 0) glanced_at.push_back(index);
    }
  }
  if (!search.has_found) {
    search = {.wanted = wanted, .is_mixed = true, .glances = false};
    for (size_t i = 0; i < glanced_at.size() && search.goes_on(); ++i) {
      sample_slot(glanced_at[i], now_ms, &search, pool);
    }
  }
  if (search.has_found || held == nullptr) return search.has_found;
  // Values that a script does not hold must go on moving, such as pages and new ones.
  if (!held->lock.guard_within(patience_us)) return false;
  return sample(pool, wanted, now_ms, patience_us);
}

std::optional<Evictor::Candidate> Evictor::find_worst(int64_t now_ms, int64_t patience_us) {
  Pool& candidates = pool();
  EvictionPolicy now = policy();
  candidates.adapt(now, this);
  bool random = now == EvictionPolicy::kAllKeysRandom || now == EvictionPolicy::kVolatileRandom;
  auto samples = static_cast<int>(
      random ? 1 : std::clamp<int64_t>(executor_.limits().maxmemory_samples, 1, kSamplesMax));
  bool has_enough = random && !candidates.empty();
  if (moves_) {
    // Many keys are taken in a row, and where most are cold, finding the others takes long.
    constexpr int kTaken = Pool::kSize / 2;
    samples = std::clamp(samples * kTaken, 2 * kTaken, kSamplesMax);
    has_enough = candidates.size() > kTaken;
  }
  if (!has_enough && !sample(&candidates, samples, now_ms, patience_us) && candidates.empty()) {
    return std::nullopt;
  }
  return candidates.take_worst();
}

std::optional<Evictor::Candidate> Evictor::find_worst_near(SlotIndex index, uint32_t position,
                                                           int64_t now_ms) const {
  std::optional<Candidate> worst;
  Slot& slot = executor_.keyspace().slot(index);
  const auto lock = lock_soon(slot);
  if (!lock) return worst;
  slot.table.scan(position, 1, [&](const uint64_t* word) {
    if (EntryTable::flags(*word) & kWordCold) return;
    const Entry* entry = EntryTable::node(*word);
    int64_t s = score(entry, now_ms);
    if (s < 0 || (worst && s <= worst->score)) return;
    worst = Candidate{s, entry->db(), std::string(entry->key())};
  });
  return worst;
}

bool Evictor::evict_one(int64_t now_ms, int64_t patience_us) {
  // A candidate may have been used or removed since it was sampled, hence several tries.
  constexpr int kTries = 64;
  for (int i = 0; i < kTries; ++i) {
    std::optional<Candidate> worst = find_worst(now_ms, patience_us);
    if (!worst) return false;
    if (evict(*worst, now_ms)) return true;
  }
  return true;
}

bool Evictor::evict(const Candidate& candidate, int64_t now_ms) {
  Keyspace& keyspace = executor_.keyspace();
  EffectRecorder* recorder = executor_.recorder();
  KeyHash hash = keyspace.hash(candidate.key);
  Slot& slot = keyspace.slot(hash.slot());
  uint32_t position = position_in_slot(hash.inner, candidate.db);
  auto lock = lock_soon(slot);
  if (!lock) return false;
  uint64_t* word = slot.table.find(position, {candidate.key, candidate.db});
  bool evicted = word != nullptr && score(EntryTable::node(*word), now_ms) >= candidate.score;
  // Only those who wait for a stream hear of its end.
  const bool may_end_waits =
      evicted && slot.side != nullptr && EntryTable::node(*word)->type() == Type::kStream;
  if (evicted) {
    // Recording a million counters takes seconds, during which other threads would evict on.
    const int64_t leaving = recorder == nullptr ? 0 : large_bytes(EntryTable::node(*word));
    if (leaving != 0) leaving_bytes_ += leaving;
    if (recorder != nullptr) {
      recorder->begin_command(now_ms);
      recorder->record({.kind = EffectKind::kEvicted, .db = candidate.db, .key = candidate.key});
    }
    keyspace.remove_and_touch(slot, position, word);
    stats().evicted_keys.add();
    executor_.tell(events::kEvicted, candidate.db, candidate.key);
    if (recorder != nullptr) recorder->commit();
    if (leaving != 0) leaving_bytes_ -= leaving;
  }
  if (may_end_waits && slot.side != nullptr) {
    slot.side->changed(candidate.db, candidate.key);
    const bool has_waiters = slot.side->has_changed();
    lock.unlock();
    if (has_waiters) executor_.run_under_locks({hash.slot()}, /*all=*/false, now_ms, [] {});
  }
  return evicted;
}

}  // namespace dyno
