// SPDX-License-Identifier: Apache-2.0
#include "src/storage/cold/spill.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/disk/state_loader.h"
#include "engine/execution/blocking.h"
#include "engine/execution/effect_tap.h"
#include "engine/execution/live_key.h"
#include "engine/keyspace/reclaimer.h"
#include "engine/memory/memory.h"
#include "engine/replica/delta/delta_fold.h"
#include "engine/replica/key_export.h"
#include "engine/replica/missing_values.h"
#include "src/clients/client.h"
#include "src/os/named_thread.h"

namespace dyno {
namespace {

constexpr size_t kBatchKeysMax = 1024;
constexpr size_t kBatchBytesMax = size_t{1} << 20;
// How long to look for keys for a batch: most may have to stay, or be cold already.
constexpr int64_t kGatherUs = 20'000;
constexpr auto kLookEvery = std::chrono::milliseconds(100);
// How long memory may be full with nothing to move before commands are refused: values on their way
// to disk take memory, too.
constexpr int64_t kSpillPatienceUs = 1'000'000;
// By then, pages that a command has needed may leave again.
constexpr int64_t kPagesStayUs = 2 * Pager::Options().stay_us;
// How long values stay after they came back.
constexpr int64_t kStayUs = 100'000;
// How many of them are remembered for longer, since they are likely to go again, and how many of
// these are tried between two searches.
constexpr size_t kReturnedMax = size_t{1} << 17;
constexpr int kLooksPerSearch = 64;
// A batch frees at least this much, even if less would do.
constexpr int64_t kBatchFreedMin = int64_t{1} << 20;
// After a search that found next to nothing, the next one waits for so many times as long.
constexpr int64_t kRestPerSearch = 25;
// Values that take more memory are read one by one.
constexpr size_t kLargeBytes = size_t{256} << 10;
constexpr int64_t kFreeUs = 1000;

// Whether some slot stays locked for longer than the mover waits.
bool has_busy_slot(Keyspace& keyspace) {
  for (uint32_t i = 0; i < kSlotCount; ++i) {
    SlotLock& lock = keyspace.slot(static_cast<SlotIndex>(i)).lock;
    if (lock.is_locked() && !lock.guard_within(Evictor::kMoverPatienceUs)) return true;
  }
  return false;
}

// Each write to a slot needs the lists of all who wait there to move an element, and would bring
// them back at once. A small one takes less memory than its client does.
bool is_awaited(Keyspace& keyspace, const Entry* entry) {
  constexpr size_t kBytesMax = size_t{4} << 10;
  if (entry->type() != Type::kList) return false;
  const auto& side = keyspace.slot(keyspace.hash(entry->key()).slot()).side;
  if (side == nullptr || !side->is_destination(std::string(entry->key()))) return false;
  size_t bytes = 0;
  return disk_form(entry, &bytes) == DiskForm::kWhole && bytes <= kBytesMax;
}

}  // namespace

Spill::Spill(const StorageContext& context, ValueStore& values, Durable durable, Replica* replica)
    : context_(context),
      durable_(durable),
      replica_(replica),
      values_(values),
      pages_(context),
      pager_(context.executor, pages_, {}),
      coldest_(context.executor, /*moves=*/true),
      gate_(context.keyspace, *this) {}

Replica* Spill::recording_replica() const {
  if (EffectTap::stamper_of(context_.executor) == nullptr) return nullptr;
  return replica_ != nullptr ? replica_ : &context_.ring->replica();
}

Spill::~Spill() {
  stop();
}

// --- Start and end ------------------------------------------------------------------------------

void Spill::start() {
  coldest_.set_other_bytes(
      [](void* spill) {
        const MemoryBudget& budget = static_cast<Spill*>(spill)->context_.memory;
        return budget.other_bytes() - budget.uncounted_bytes();
      },
      this);
  if (durable_.log != nullptr) coldest_.leave_volatile_keys();
  coldest_.leave_values([this](const Entry* entry) {
    if (is_awaited(context_.keyspace, entry)) return true;
    Replica* replica = recording_replica();
    return replica != nullptr && !may_be_cold(*replica, entry);
  });
  context_.keyspace.set_cold_keys(this);
  context_.executor.set_cold_gate(&gate_);
  context_.executor.set_make_room(
      [](void* spill) { return static_cast<Spill*>(spill)->make_room(/*may_evict=*/true); }, this);
  mover_ = start_thread("mover", [this] { move(); });
  int64_t count = context_.config.storage.readers.load();
  large_reads_max_ = static_cast<size_t>(std::max<int64_t>(count - 1, 1));
  for (int64_t i = 0; i < count; ++i) {
    readers_.push_back(start_thread("reader", [this] { read(); }));
  }
}

void Spill::stop() {
  {
    std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_mover_.notify_all();
  wake_readers_.notify_all();
  if (mover_.joinable()) mover_.join();
  for (std::thread& reader : readers_) reader.join();
  readers_.clear();
  context_.keyspace.set_cold_keys(nullptr);
}

int64_t Spill::limit() const {
  const bool moves = !context_.memory.evicts() || lacks_victims_.load(std::memory_order_relaxed) ||
                     sparing_.is_on();
  return moves ? int64_t{context_.executor.limits().maxmemory_bytes} : 0;
}

int64_t Spill::share_of_limit(double share) const {
  return static_cast<int64_t>(static_cast<double>(limit()) * share);
}

bool Spill::is_beyond(double share) const {
  return limit() > 0 && coldest_.used_bytes() > share_of_limit(share);
}

// --- Network threads ----------------------------------------------------------------------------

bool Spill::make_room(bool may_evict) {
  if (context_.memory.evicts()) {
    note_catching_up();
    if (may_evict && !spares_keys()) {
      if (context_.make_room()) return true;
      lacks_victims_.store(true);
    }
  }
  int64_t used = coldest_.estimated_bytes();
  if (used <= share_of_limit(kHighShare)) return true;
  const bool refuses = used > limit() && is_stuck();
  if (used > limit() && !refuses && !is_over()) over_since_us_.store(monotonic_us());
  call_mover();
  return !refuses;
}

// Writes are let in again as soon as the disk works, which is before the mover has looked.
bool Spill::is_stuck() const {
  const Stuck stuck = stuck_.load();
  return stuck == Stuck::kByDisk ? context_.executor.refuses_writes() : stuck == Stuck::kByKeys;
}

bool Spill::has_room() {
  if (limit() == 0) return true;
  (void)make_room(/*may_evict=*/true);
  if (!is_over()) return true;
  merge_waited_us_.store(monotonic_us());
  return false;
}

// RocksDB's memory is left out: a script must not fail half done for one of its peaks.
bool Spill::is_far_over() const {
  constexpr int64_t kExcessBytesMax = int64_t{256} << 20;
  const int64_t used = memory::used_bytes() - context_.memory.uncounted_bytes();
  return limit() > 0 && used - limit() > std::min(limit() / 2, kExcessBytesMax);
}

void Spill::call_mover() {
  if (is_due_.exchange(true)) return;
  std::lock_guard lock(mutex_);
  wake_mover_.notify_one();
}

bool Spill::holds_back(const Client& client, Args args) const {
  if (!is_over()) [[likely]]
    return false;
  // What it has waited for may be what fills memory, and would leave again.
  if (client.awaits_disk || !context_.runs_writes()) return false;
  const CommandSpec* spec = context_.executor.commands().find(args);
  if (spec == nullptr) return false;
  if (spec->name == "EXEC") return client.multi_needs_memory;
  return (spec->flags & (kDenyOom | kRunsScript)) != 0;
}

int64_t Spill::waited_us() const {
  const int64_t over_us = over_since_us_.load();
  const int64_t now_us = monotonic_us();
  const int64_t read_us = std::max(small_reads_.waited_us(), pages_.waited_us());
  const std::lock_guard lock(mutex_);
  return std::max({over_us == 0 ? 0 : now_us - over_us, read_us, read_failures_.waited_us(now_us)});
}

void Spill::forget(SlotIndex slot, int db, std::string_view name) {
  ColdName gone{slot, db, std::string(name)};
  {
    std::lock_guard lock(mutex_);
    if (auto found = wanted_.find(gone); found != wanted_.end()) found->second.is_current = false;
    large_.erase(gone);
    if (!read_failures_.empty()) (void)read_failures_.take(gone, monotonic_us());
  }
  unreadable().remove(slot, db, name);
  values_.forget(gone);
}

void Spill::forget_all() {
  {
    std::lock_guard lock(mutex_);
    for (auto& [_, want] : wanted_) want.is_current = false;
    read_failures_.clear();
    large_.clear();
  }
  unreadable().clear();
  values_.forget_all();
}

// --- The mover ----------------------------------------------------------------------------------

bool Spill::wait_to_move(std::unique_lock<std::mutex>& lock) {
  wake_mover_.wait_for(lock, kLookEvery, [this] { return stopping_ || is_due_.load(); });
  return !stopping_;
}

bool Spill::is_stopping() const {
  std::lock_guard lock(mutex_);
  return stopping_;
}

void Spill::move() {
  std::unique_lock lock(mutex_);
  int64_t full_since_us = monotonic_us();
  int64_t moved_us = full_since_us;
  while (wait_to_move(lock)) {
    is_due_.store(false);
    lock.unlock();
    memory::return_idle();
    unreadable().expire(monotonic_us() / 1000);
    const bool disk_failed = context_.executor.refuses_writes();
    const bool was_stuck = is_stuck();
    if (!was_stuck && stuck_.exchange(Stuck::kNo) != Stuck::kNo) full_since_us = monotonic_us();
    // The values that a script holds may go when it ends, so they are no reason to refuse commands.
    const bool may_be_stuck = was_stuck || (monotonic_us() - full_since_us > kSpillPatienceUs &&
                                            !has_busy_slot(context_.keyspace));
    bool may_move = true;
    if (is_beyond(kHighShare)) free_what_went();
    bool is_due = is_beyond(kHighShare);
    // Erases what is to be erased, even when nothing has to move.
    freed_ = 0;
    const int64_t began_us = monotonic_us();
    do {
      may_move = move_batch(is_due);
      // Commands that wait for room continue as soon as memory is within its limit.
      if (is_over() && !is_beyond(1)) let_in();
    } while (may_move && is_due && is_beyond(kLowShare) && !may_rest() && !is_stopping());
    if (!is_beyond(kHighShare)) lacks_victims_.store(false);
    // A batch may have waited long for the disk.
    if (freed_ != 0) full_since_us += monotonic_us() - began_us;
    if (may_move || !is_due) moved_us = monotonic_us();
    finds_nothing_.store(monotonic_us() - moved_us > kPagesStayUs);
    bool is_full = !may_move && is_due && !will_have_room();
    // Where keys alone fill memory, each write brings a value that may go, which gains nothing.
    // Writes of other nodes go on meanwhile, and bring many.
    const bool gains =
        !was_stuck && freed_ >= std::min(coldest_.used_bytes() - limit(), kBatchFreedMin);
    if (!is_full || gains) full_since_us = monotonic_us();
    const bool sticks =
        is_full && may_be_stuck && monotonic_us() - full_since_us > kSpillPatienceUs;
    stuck_.store(!sticks ? Stuck::kNo : disk_failed ? Stuck::kByDisk : Stuck::kByKeys);
    look_at_sparing();
    tell_ring();
    let_in();
    if (!disk_failed && !is_beyond(1)) pager_.end_small();
    // Searching again at once would only keep other threads from the slots.
    if (may_rest()) {
      rest();
      full_since_us = monotonic_us();
    } else if (!may_move && is_due) {
      pause(kLookEvery);
    }
    lock.lock();
  }
}

bool Spill::may_rest() const {
  return vain_us_ != 0 && !is_over() && !is_beyond(1) && !awaits_room();
}

// Where keys alone nearly fill memory, a search through all slots finds a few values at most.
void Spill::rest() {
  constexpr int64_t kRestUsMax = 500'000;
  constexpr auto kStep = std::chrono::milliseconds(10);
  const int64_t end_us = monotonic_us() + std::min(kRestPerSearch * vain_us_, kRestUsMax);
  while (monotonic_us() < end_us && may_rest() && !is_stopping()) pause(kStep);
}

void Spill::pause(std::chrono::milliseconds time) {
  std::unique_lock lock(mutex_);
  wake_mover_.wait_for(lock, time, [this] { return stopping_; });
}

// The memory of folds will soon be free, and a large value or many pages may go again once they
// have been read.
bool Spill::will_have_room() const {
  if (coldest_.used_bytes() - folding_bytes() <= limit()) return true;
  if (monotonic_us() - many_pages_read_us_.load() < kPagesStayUs) return true;
  std::lock_guard lock(mutex_);
  return large_reads_ > paged_reads_ || pager_.figures().whole_reads != 0;
}

// Other racks have disks of their own, and can run the writes that this node would refuse.
// A disk that has failed may take one batch and fail again, so it has to work for a while.
void Spill::tell_ring() {
  constexpr int64_t kTrialUs = 2'000'000;
  if (limit() != 0 && context_.executor.refuses_writes()) tried_us_ = monotonic_us() + kTrialUs;
  const bool lacks_room = (is_stuck() && pages_.is_failing()) || monotonic_us() < tried_us_;
  if (context_.ring == nullptr || std::exchange(lacks_room_, lacks_room) == lacks_room) return;
  context_.ring->refuse_writes(RingListener::Refusal::kMemory, lacks_room);
}

void Spill::note_moving() {
  stuck_.store(Stuck::kNo);
  finds_nothing_.store(false);
}

void Spill::let_in() {
  if (over_since_us_.exchange(0) != 0) context_.disk_moved();
}

bool Spill::move_batch(bool moves) {
  Batch batch;
  // A failure is logged, and the next call tries again.
  (void)pager_.erase_obsolete();
  const int64_t began_us = monotonic_us();
  // A value that has just become paged was found to be the next to go.
  const bool searches =
      moves && (!pager_.has_fresh() || pages_.is_failing()) && !is_search_futile(began_us);
  if (searches) batch = gather();
  const int64_t search_us = monotonic_us() - began_us;
  if (searches) {
    next_search_ = {began_us + std::min(kRestPerSearch * search_us, kSpillPatienceUs),
                    memory::used_bytes() + kBatchFreedMin};
  }
  // Commands wait from now on until these values have gone, however long that takes.
  if (!batch.empty()) note_moving();
  values_.write(batch);
  const int64_t freed = chill(batch);
  freed_ += freed;
  if (!batch.empty()) free_what_went();
  const bool has_paged = moves && page_out(freed);
  const bool is_meagre = batch.size() < kBatchKeysMax / 16 && freed < kBatchFreedMin / 4;
  vain_us_ = moves && is_meagre && !has_paged ? search_us : 0;
  return has_paged || !batch.empty();
}

bool Spill::is_search_futile(int64_t now_us) const {
  return stuck_.load() == Stuck::kByKeys && now_us < next_search_.at_us &&
         memory::used_bytes() < next_search_.at_bytes;
}

int64_t Spill::excess() const {
  // One value may be more than has to go.
  return std::max(coldest_.used_bytes() - share_of_limit(kLowShare), kBatchFreedMin);
}

bool Spill::begin_paging(Key& key) {
  size_t unused = 0;
  if (disk_form(key.entry(), &unused) != DiskForm::kPages || pages_.is_failing()) return false;
  Replica* replica = recording_replica();
  if (replica != nullptr && !prepare_paging(*replica, key.db(), key.name())) return false;
  pager_.begin(key);
  return true;
}

bool Spill::page_out(int64_t others_freed) {
  const int64_t paged = pager_.figures().memory_bytes;
  int64_t wanted = excess();
  if (others_freed != 0 && !pager_.has_fresh()) {
    const auto others = static_cast<double>(std::max(coldest_.used_bytes() - paged, others_freed));
    const double share = static_cast<double>(others_freed) / others;
    wanted = std::min(wanted, static_cast<int64_t>(share * static_cast<double>(paged)));
  }
  int64_t freed = 0;
  while (freed < wanted && !is_stopping()) {
    const int64_t before = freed;
    if (!pager_.page_out(wanted - freed, &freed).empty() || freed == before) break;
    note_moving();
    if (is_over() && !is_beyond(1)) let_in();
  }
  freed_ += freed;
  return freed != 0;
}

void Spill::free_what_went() {
  Reclaimer& reclaimer = context_.keyspace.reclaimer();
  while (reclaimer.pending() > 0 && !is_stopping()) {
    // Another thread may be freeing the last of it.
    if (!reclaimer.run(kFreeUs)) std::this_thread::sleep_for(std::chrono::microseconds(kFreeUs));
  }
}

Spill::Batch Spill::gather() {
  Batch batch;
  Names seen;
  note_arrivals();
  size_t bytes = 0;
  int64_t left = excess();
  int64_t now_ms = unix_time_ms();
  int64_t end_us = monotonic_us() + kGatherUs;
  while (batch.size() < kBatchKeysMax && bytes < kBatchBytesMax && left > 0 &&
         monotonic_us() < end_us) {
    std::optional<Evictor::Candidate> worst = next_candidate(now_ms);
    if (!worst) break;
    SlotIndex index = context_.keyspace.hash(worst->key).slot();
    const ColdName name{index, worst->db, worst->key};
    if (staying_names_.contains(name) || !seen.insert(name).second) continue;
    const auto lock = context_.keyspace.slot(index).lock.guard_within(Evictor::kMoverPatienceUs);
    if (!lock) continue;
    LiveKey live(context_.executor, worst->db, worst->key, INT64_MIN);
    if (!live.key().exists() || live.key().is_cold()) continue;
    if (coldest_.score(live.key().entry(), now_ms) < worst->score) continue;
    if (begin_paging(live.key())) break;
    ValueStore::Leaving leaving{.name = name};
    if (!values_.mark(live.key(), &leaving) || !values_.may_leave(leaving)) continue;
    left -= static_cast<int64_t>(leaving.memory_bytes);
    bytes += leaving.mark.size();
    batch.push_back(std::move(leaving));
  }
  return batch;
}

std::optional<Evictor::Candidate> Spill::next_candidate(int64_t now_ms) {
  while (looks_ > 0 && !returned_.empty()) {
    --looks_;
    Place place = returned_.front();
    returned_.pop_front();
    auto worst = coldest_.find_worst_near(place.slot, place.position, now_ms);
    if (worst && worst->score >= bar_) return worst;
  }
  auto worst = coldest_.find_worst(now_ms);
  // Clocks tick in seconds: a key that is one second younger is hardly worse than what the search
  // finds.
  if (worst) bar_ = worst->score - 1;
  looks_ = kLooksPerSearch;
  return worst;
}

void Spill::note_arrivals() {
  Arrivals arrived;
  {
    std::lock_guard lock(mutex_);
    arrived.swap(arrived_);
  }
  for (auto& each : arrived) {
    staying_names_.insert(each.second);
    staying_.push_back(std::move(each));
  }
  const int64_t since_us = monotonic_us() - kStayUs;
  while (!staying_.empty() &&
         (staying_.front().first < since_us || staying_.size() > kArrivedMax)) {
    const ColdName& name = staying_.front().second;
    if (returned_.size() >= kReturnedMax) returned_.pop_front();
    const uint64_t inner = context_.keyspace.hash(name.text).inner;
    returned_.push_back({name.slot, position_in_slot(inner, name.db)});
    staying_names_.erase(name);
    staying_.pop_front();
  }
}

int64_t Spill::chill(const Batch& batch) {
  size_t freed = 0;
  uint64_t moved = 0;
  ValueStore::Leaving now;
  int64_t patience_us = Evictor::kMoverPatienceUs;
  for (const ValueStore::Leaving& each : batch) {
    const auto lock = context_.keyspace.slot(each.name.slot).lock.guard_within(patience_us);
    if (!lock) {
      // Many of the others may be in the same slot.
      patience_us = 0;
      if (!each.mark.empty()) values_.forget(each.name);
      continue;
    }
    LiveKey live(context_.executor, each.name.db, each.name.text, INT64_MIN);
    Key& key = live.key();
    if (key.exists() && !key.is_cold() && values_.mark(key, &now) && now.mark == each.mark) {
      chill(key, now.memory_bytes);
      values_.note_left(each.name);
      freed += now.memory_bytes;
      ++moved;
    } else if (!each.mark.empty()) {
      values_.forget(each.name);
    }
  }
  std::lock_guard lock(mutex_);
  figures_.moved += moved;
  figures_.kept += batch.size() - moved;
  return static_cast<int64_t>(freed);
}

void Spill::chill(Key& key, size_t memory_bytes) {
  if (Replica* replica = recording_replica()) keep_version(*replica, key.db(), key.name());
  context_.keyspace.chill(key.slot(), key.word());
  if (memory_bytes < kLargeBytes) return;
  SlotIndex slot = context_.keyspace.hash(key.name()).slot();
  std::lock_guard lock(mutex_);
  large_.insert({slot, key.db(), std::string(key.name())});
}

Spill::Figures Spill::figures() const {
  PageStore::Figures pages = pages_.figures();
  std::lock_guard lock(mutex_);
  Figures figures = figures_;
  figures.pager = pager_.figures();
  figures.pages = std::move(pages);
  figures.wanted = wanted_.size();
  figures.is_stuck = is_stuck();
  return figures;
}

}  // namespace dyno
