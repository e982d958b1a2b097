// SPDX-License-Identifier: Apache-2.0
//
// One node's side of replication: the replicated state of its 16384 slots, its clock and its
// identity. A node without replicas has none of these.
//
//   write here:   a command's effects -> Origin (origin.h) -> deltas -> FrameSink
//   write there:  a frame of deltas -> merge() (merge.h)
//   repair:       export_key() (key_export.h) there -> merge() here
//
// Slots are guarded by the locks of the keyspace's slots. Counts are atomic.
#pragma once

#include <array>
#include <atomic>
#include <bitset>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "engine/base/bit_mix.h"
#include "engine/base/slot_array.h"
#include "engine/execution/executor.h"
#include "engine/keyspace/keyspace.h"
#include "engine/replica/delta/flush_map.h"
#include "engine/replica/delta/stamp.h"
#include "engine/replica/record/actor_numbers.h"
#include "engine/replica/record/slot_digest.h"
#include "engine/replica/replica_slot.h"
#include "engine/replica/undo_logs.h"

namespace dyno {

struct Collected;
struct Lineage;
struct NamedKey;
class SharedCounter;

// Sends this node's writes to the replicas. Called by the writing thread while the slots are
// locked; frames of one thread come in the order of their stamps.
class FrameSink {
 public:
  virtual ~FrameSink() = default;
  // All keys of the frame have this token. The frame is valid only during the call.
  virtual void emit(Token token, Stamp stamp, std::string_view frame) = 0;
  // Sends a flush to every node that shares keys with this one.
  virtual void emit_everywhere(Stamp stamp, std::string_view frame) = 0;
  // The running command writes the token in a log, and no other data center has it. So no write
  // is concurrent with it, other than those of weaker levels.
  [[nodiscard]] virtual bool is_sole_writer(Token /*token*/) const { return false; }
  // Those were all frames of a command, whose slots are still locked. Must call `store`, which puts
  // them on the disk.
  virtual void commit(const std::function<void()>& store) { store(); }
};

// Persists every change of the replicated state, whether written here or received from a replica.
// Called by any thread, sometimes under slot locks; never blocks.
//
// It is also told what the node forgets, and in the same order, so that merging all that it keeps
// gives the state in memory. Later writes rely on that: one that makes a key anew says
// nothing of the elements that the key had before it expired.
class FrameLog {
 public:
  virtual ~FrameLog() = default;
  // Persists the frames of one command: all of them or none. They are valid only during the call.
  virtual void append(std::span<const std::string_view> frames) = 0;
  // The calling thread's last append() has changed this slot, or any. It is still locked.
  virtual void mark(std::optional<SlotIndex> /*slot*/) {}
  // Replaces everything persisted for the slot's keys with these frames. The slot is locked.
  virtual void replace_slot(SlotIndex slot, std::string_view frames) = 0;
  // The same for one key; `frame` is empty if nothing is left of it.
  virtual void replace_key(SlotIndex slot, int db, std::string_view name,
                           std::string_view frame) = 0;
  // The tombstones of the key's elements up to `horizon` are forgotten. The slot is locked.
  virtual void forget(SlotIndex slot, int db, std::string_view name, Stamp horizon) = 0;
  // The flushes of all other tokens are forgotten, in one database or (-1) in all. None of their
  // keys is left there.
  virtual void keep_flushes(std::span<const TokenRange> /*ranges*/, int /*db*/) {}
  // Every write up to `known` has been appended, and tombstones up to `horizon` may have
  // been dropped. Returns the stamp up to which a restarted node would know every write.
  virtual Stamp keep_known(Stamp known, Stamp horizon) = 0;
  // It is stored after the changes before it, and no later than what keep_known() is told next.
  virtual void keep_lineage(const Lineage& /*lineage*/) {}
  // False while the backlog of writes to disk is so long that frames from replicas must wait.
  [[nodiscard]] virtual bool has_room() { return true; }
};

// Faults that a test can plant to prove that it would detect them. All are off in production.
struct PlantedFaults {
  bool whole_key_wins = false;        // The later write of a key replaces all of its elements.
  bool no_generations = false;        // Counters continue from an observed total.
  bool observed_by_winner = false;    // Only the winning base's observed totals count.
  bool no_stamp_raise = false;        // The clock does not learn from peers.
  bool eviction_deletes_now = false;  // Eviction deletes with the current stamp.
  bool digest_without_deadlines = false;
  bool patches_anything = false;  // Patches apply to any version of a string.
  bool no_shortcuts = false;      // None of plain_string.h and its like; only slower.
};

class Replica {
 public:
  struct Counts {
    std::array<std::atomic<int64_t>, kTypeEnd> conflicts{};  // By the type of the lost write.
    std::atomic<int64_t> type_conflicts{0};
    std::atomic<int64_t> element_tombstones{0};
    std::atomic<int64_t> gone_keys{0};     // Keys of which only a tombstone is left.
    std::atomic<int64_t> evicted_keys{0};  // Those that were evicted; each has an item tombstone.
    std::atomic<int64_t> tombstone_bytes{0};       // Of keys and of elements; approximate.
    std::atomic<int64_t> tombstone_heap_bytes{0};  // Those that are outside of memory.h.
    std::atomic<int64_t> records{0};
    std::atomic<int64_t> applied_facts{0};
    std::atomic<int64_t> late_facts{0};     // Facts that changed nothing.
    std::atomic<int64_t> full_counters{0};  // Merges into counters that are at kActorsMax.
    std::atomic<int64_t> bulk_changes{0};   // They take much memory for a moment.

    // So many counters are about to change at once.
    void note_counters(size_t count) {
      constexpr size_t kMany = 5000;
      if (count >= kMany) bulk_changes.fetch_add(1, std::memory_order_relaxed);
    }
    // A key's record has changed.
    void change_tombstone(const ReplicaSlot::Tombstone& before,
                          const ReplicaSlot::Tombstone& after) {
      const auto change = [](std::atomic<int64_t>& count, int64_t from, int64_t to) {
        if (from != to) count.fetch_add(to - from, std::memory_order_relaxed);
      };
      change(gone_keys, before.is_gone, after.is_gone);
      change(evicted_keys, before.is_evicted, after.is_evicted);
      change(tombstone_bytes, before.bytes, after.bytes);
      change(tombstone_heap_bytes, before.heap_bytes, after.heap_bytes);
    }
    // Tombstones of keys and of elements.
    [[nodiscard]] int64_t tombstones() const {
      return element_tombstones - evicted_keys + gone_keys;
    }
  };
  // Logs a write that lost to a concurrent one. Called under the slot's lock.
  using ConflictLog = std::function<void(std::string_view key, Type type, Stamp lost)>;

  Replica(Executor& executor, uint8_t rack, uint32_t incarnation, uint64_t digest_secret);

  [[nodiscard]] Executor& executor() { return executor_; }
  [[nodiscard]] Keyspace& keyspace() { return executor_.keyspace(); }
  [[nodiscard]] HybridClock& clock() { return clock_; }
  [[nodiscard]] Actor actor() const { return actor_.load(std::memory_order_relaxed); }
  // As whom this process adds to the counter at this stamp: itself, or its rack. Null: a new one.
  [[nodiscard]] Actor actor_for(const SharedCounter* counter, Stamp stamp) const;
  [[nodiscard]] bool has_lease(Stamp stamp) const {
    return stamp <= leased_until_.load() && !has_lost_totals_.load();
  }
  [[nodiscard]] const DigestHash& hash() const { return hash_; }
  // A key's record and an element's stamp are found by these hashes alone, so two names must never
  // share one. Clients may know the secret of the digests; this one is drawn by the process.
  [[nodiscard]] uint64_t key_hash(int db, std::string_view name) const {
    return local_hash_.key(db, name);
  }
  // Keys often have the same elements. Each key scrambles their hashes in its own way, so that two
  // names whose short hashes are equal (element_stamps.h) make one key larger, and not all.
  [[nodiscard]] uint64_t element_hash(uint64_t key_hash, std::string_view element) const {
    const uint64_t product = (local_hash_.element(element) ^ key_hash) * kGoldenRatio;
    return product ^ (product >> 32);
  }
  [[nodiscard]] ReplicaSlot& slot(SlotIndex index) { return slots_[index]; }
  // The word of a key (replica_slot.h); 0 if it has no state. The slot is locked.
  [[nodiscard]] uint64_t word_of(SlotIndex index, int db, std::string_view name) {
    return slots_[index].find(key_hash(db, name));
  }
  // The same with its notes.
  [[nodiscard]] InlineRecord row_of(SlotIndex index, int db, std::string_view name) {
    return slots_[index].find_with_notes(key_hash(db, name));
  }
  // The key's latest stamp; 0 if it has no state. The slot is locked.
  [[nodiscard]] Stamp latest_of(SlotIndex index, int db, std::string_view name) {
    const uint64_t word = word_of(index, db, name);
    return word == 0 ? 0 : ReplicaSlot::latest(word);
  }
  // Whether the key has counters, spent or not. The slot is locked.
  [[nodiscard]] bool has_counters(SlotIndex index, int db, std::string_view name) {
    return ReplicaSlot::has_counters(row_of(index, db, name));
  }
  // Fills an empty record from the key's inline row, and a counter into `counter` if that is given.
  // The slot is locked.
  void read_inline(const InlineRecord& row, int db, std::string_view name, KeyRecord* record,
                   SharedCounter* counter = nullptr);
  // The deadline of the key that has this row; -1: none. The slot is locked.
  [[nodiscard]] int64_t inline_deadline_ms(const InlineRecord& row, int db, std::string_view name);
  [[nodiscard]] ActorNumbers& actor_numbers() { return actor_numbers_; }
  [[nodiscard]] UndoLogs& undo_logs() { return *undo_logs_; }
  [[nodiscard]] Counts& counts() { return counts_; }

  // The tokens that this node speaks for when it flushes, or passes flushes on. They include those
  // that it owns, and are all unless set. Once it has state, all slots must be locked.
  void set_ranges(std::vector<TokenRange> ranges) { ranges_ = std::move(ranges); }
  [[nodiscard]] const std::vector<TokenRange>& ranges() const { return ranges_; }
  void set_sink(FrameSink* sink) { sink_ = sink; }
  [[nodiscard]] FrameSink* sink() { return sink_; }
  // See FrameSink. A node without a sink is the only one.
  [[nodiscard]] bool is_sole_writer(Token token) const {
    return sink_ == nullptr || sink_->is_sole_writer(token);
  }
  void set_log(FrameLog* log) { log_ = log; }
  // Null if nothing is persisted.
  [[nodiscard]] FrameLog* log() { return log_; }
  // The replica has, or has had, parts of that type: a release without it cannot read the log. Any
  // thread.
  void note_type(Type type) {
    if (!has_had(type)) types_had_.fetch_or(1U << static_cast<int>(type));
  }
  [[nodiscard]] bool has_had(Type type) const {
    return (types_had() >> static_cast<int>(type) & 1) != 0;
  }
  // A bit for each, by its number.
  [[nodiscard]] uint32_t types_had() const { return types_had_.load(); }
  // Returns the error for a command that would create a key of such a type, or nothing. It is
  // called on any thread, with slots locked. Set before the first command.
  std::function<std::string(Type)> type_refusal;
  // Likewise for EffectRecorder::version_refusal().
  std::function<std::string(uint16_t, std::string_view)> version_refusal;
  // The replica has, or has had, facts that need this version of the peer protocol. Any thread.
  void note_peer_version(uint16_t version) {
    if (version > peer_version_.load(std::memory_order_relaxed)) peer_version_.store(version);
  }
  // 0 if none was noted. Types tell theirs themselves.
  [[nodiscard]] uint16_t peer_version() const { return peer_version_.load(); }
  // The last that collect() was given: no write up to it is on its way. Any thread.
  [[nodiscard]] Stamp horizon() const { return sink_ == nullptr ? UINT64_MAX : horizon_.load(); }
  void set_conflict_log(ConflictLog log) { conflict_log_ = std::move(log); }
  void conflict(std::string_view key, Type type, Stamp lost) {
    if (type == kSketchType) type = Type::kString;
    counts_.conflicts[static_cast<size_t>(type)].fetch_add(1, std::memory_order_relaxed);
    if (conflict_log_) conflict_log_(key, type, lost);
  }

  // Begins to turn a standalone node into a replica while it serves clients. Draws the one stamp
  // that all existing data gets. Until a slot is adopted, its writes are neither replicated nor
  // stamped. Called before the executor has the recorder, and before anything is merged.
  void begin_adoption(int64_t unix_ms);
  // Gives the slot's keys and elements that stamp, unless already done, and records the slot's
  // writes from then on. Locks the slot. REQUIRES: every command that began without the recorder
  // has ended.
  void adopt(SlotIndex index);
  void adopt_locked(SlotIndex index);

  // Gives this node the next incarnation, before it drops its data and with it totals of which its
  // peers may know only smaller ones. The next process cannot get the same one: incarnations count
  // tenths of a second, and it starts later than that. It never counts as its rack again.
  void become_new_actor();
  // This node takes over keys from another node of its rack, which may have been the same actor.
  // It ends the lease, and takes an incarnation that no earlier process has had.
  void take_over(int64_t unix_ms);
  // Up to this stamp no other process counts as the rack's actor for data of this birth, and this
  // one has all its totals (ring/membership/actor_lease.h).
  void lease_actor(Stamp born, Stamp until);
  // Tells the node's directory from others that it has had. Before any lease.
  void set_directory(uint64_t number) { directory_ = number; }
  // As collect(), for a key that was just read from disk: until then its value cannot leave memory.
  // Returns true if it has logged facts, without which the disk would give another value back.
  // With replicas, removals stay: those that are still on disk may have come after the horizon had
  // passed them (rule 8 of ring/repair/completeness/frontier.h).
  [[nodiscard]] bool collect_loaded(SlotIndex index, int db, std::string_view name, Stamp horizon,
                                    int64_t unix_ms);
  // Drops the replicated state of the slot's keys, which are already gone. The slot is locked.
  void forget_slot(SlotIndex index);
  // Drops one key together with its replicated state, as if it had never existed. The log keeps
  // it, since it may be the last copy. Observers hear of it. The slot is locked.
  void forget_key(SlotIndex index, int db, std::string_view name);
  // Replaces what the log has of a key by its state in memory, which has lost something without a
  // write that says so. The slot is locked.
  void log_anew(SlotIndex index, int db, std::string_view name, int64_t unix_ms);

  // Drops the tombstones up to `horizon`, up to which every replica has every write. When a node
  // that evicts keeps too many, as happens while a replica is away, they go after ten seconds:
  // those of evictions once all tombstones take a quarter of maxmemory, those of
  // other keys and of elements once they take half of it. Locks the slot. Returns true if more is
  // left to look at than one call should do under the lock: call again soon.
  bool collect(SlotIndex index, Stamp horizon, int64_t unix_ms);
  // Writes of other nodes arrive so late at present. That is added to those ten seconds.
  void set_lag_ms(int64_t lag_ms) { lag_ms_.store(lag_ms, std::memory_order_relaxed); }
  // Tombstones up to this stamp may have been dropped. It changes under the lock of the
  // slot whose tombstones go.
  [[nodiscard]] Stamp collected() const { return collected_.load(std::memory_order_relaxed); }

  // --- Flushes. They change under the locks of all slots, so any one lock lets them be read.

  // Drops everything that the flush covers, tombstones included, as deferred work
  // (slot_sweep.h). All slots are locked.
  void flush(Flush flush, int64_t now_ms);
  // The same for a command that flushes on this node, and drops the keys from the data set itself.
  void forget_flushed(int db, Stamp stamp);
  // A string is patched at the stamp. Any thread.
  void note_patch(Stamp stamp) {
    for (Stamp last = last_patch_.load();
         last < stamp && !last_patch_.compare_exchange_weak(last, stamp);) {
    }
  }
  // Takes the flushes that an earlier process knew. REQUIRES: there are no keys yet.
  void restore_flushes(FlushMap flushes);
  // Takes back a flush that the log has not got. All slots are locked.
  void set_flushes(FlushMap flushes) { flushes_ = std::move(flushes); }
  // Forgets those of other tokens than these, also in the log. Returns whether there were any.
  // All slots are locked.
  bool clip_flushes(std::span<const TokenRange> kept, int db = Flush::kAllDatabases);
  // Whether the flush would change nothing. Locks a slot.
  [[nodiscard]] bool has_flushed(const Flush& flush);
  // What it says of tokens that this node does not own means nothing.
  [[nodiscard]] const FlushMap& flushes() const { return flushes_; }
  [[nodiscard]] Stamp flushed(int db, std::string_view name) {
    return flushes_.of_key(db, name, keyspace().hash_rule());
  }

  // --- Histories of large keys (key_history.h). The slots are locked, except for the last
  // function.

  [[nodiscard]] int history_count() const {
    return history_room_.count.load(std::memory_order_relaxed);
  }
  // How often this node has lost part of a key's state that other nodes may have sent it.
  [[nodiscard]] uint32_t losses() const { return losses_.load(); }
  void end_history_by_loss(SlotIndex index, uint64_t key_hash) {
    ++losses_;
    slots_[index].has_lost_writes = true;
    slots_[index].end_history(key_hash);
  }
  // Marks the key's history as used. Begins it if there is room, and lets it grow to that size.
  void use_history(SlotIndex index, uint64_t key_hash, size_t bytes, HistoryNeed need);
  // Adds what the node has just learned to the keys' histories. Cheap if there are none.
  void remember(std::string_view frame) {
    if (history_count() != 0) remember_all(frame);
  }
  void remember(const Delta& delta);
  // Drops the histories that were not used since the last call. Locks the slot.
  void end_idle_histories(SlotIndex index);

  // The digest that every write keeps up to date. Locks the slot.
  [[nodiscard]] Digest digest(SlotIndex index);
  // The same digest, recomputed from what the slot holds. Locks the slot.
  [[nodiscard]] Digest recomputed_digest(SlotIndex index);

  [[nodiscard]] PlantedFaults faults() const { return has_planted ? faults_ : PlantedFaults{}; }
  // For tests. The server never calls it, so link-time optimisation knows that has_planted stays
  // false, and removes the faults' code.
  [[nodiscard]] PlantedFaults& plant() {
    has_planted = true;
    return faults_;
  }
  HistoryLimits history_limits;

 private:
  // `before`: the stamp of the key's flush until now.
  using FlushKey = std::function<void(const NamedKey& key, KeyHash hash, Stamp before)>;
  using DropEntries = std::function<void(SlotIndex index)>;
  // Notes the flush, and calls flush_key() for its keys. Where most keys of a slot leave no trace,
  // it forgets those at once instead, and then calls drop_entries().
  void raise_floors(const Flush& flush, FlushKey flush_key, DropEntries drop_entries);
  // Forgets the state of all other keys of the slot.
  void keep_only(SlotIndex index, const std::vector<NamedKey>& keys);
  void release(uint64_t word);
  [[nodiscard]] Stamp early_horizon(int64_t share, Stamp horizon, int64_t unix_ms) const;
  struct KeyCollected {
    bool has_more = false;  // It has left work that is due, and is the last of `awaiting`.
    bool has_written = false;
  };
  // The slot is locked.
  [[nodiscard]] KeyCollected collect_key(SlotIndex index, uint64_t key_hash, Stamp horizon,
                                         Stamp now, int64_t unix_ms);
  void tell(std::string_view name, FrameWriter& told, int64_t unix_ms);
  void log_collected(SlotIndex index, int db, std::string_view name, Collected& collected,
                     Stamp horizon, int64_t unix_ms);
  void remember_all(std::string_view frame);

  Executor& executor_;
  HybridClock clock_;
  Stamp adoption_stamp_ = 0;
  std::atomic<Actor> actor_;
  uint64_t directory_ = 0;
  std::atomic<Actor> rack_actor_{0};
  std::atomic<Stamp> leased_until_{0};
  std::atomic<bool> has_lost_totals_{false};
  ActorNumbers actor_numbers_;
  DigestHash hash_;
  DigestHash local_hash_;
  HistoryRoom history_room_{history_limits, executor_.limits()};
  std::atomic<uint32_t> last_history_{0};
  std::atomic<uint32_t> losses_{0};
  std::atomic<Stamp> collected_{0};
  std::atomic<Stamp> last_patch_{0};
  std::atomic<Stamp> horizon_{0};
  std::atomic<uint32_t> types_had_{0};
  std::atomic<uint16_t> peer_version_{0};
  std::atomic<int64_t> lag_ms_{0};
  std::vector<TokenRange> ranges_ = {kAllTokens};
  FlushMap flushes_;
  SlotArray<ReplicaSlot> slots_;
  Counts counts_;
  const std::shared_ptr<UndoLogs> undo_logs_ = std::make_shared<UndoLogs>();
  FrameSink* sink_ = nullptr;
  FrameLog* log_ = nullptr;
  ConflictLog conflict_log_;
  PlantedFaults faults_;
  static inline bool has_planted = false;
};

}  // namespace dyno
