// SPDX-License-Identifier: Apache-2.0
//
// The data of this node as the ring's state machines see it: ring/core/store.h over the engine's
// replicated state. Each lane has one, since each has its own watermark; all share the replica. The
// clock is a parameter, so that the simulator can have its own.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/replica/key_export.h"
#include "engine/replica/key_prefetch.h"
#include "engine/replica/key_state.h"
#include "engine/replica/merge.h"
#include "engine/replica/replica.h"
#include "engine/replica/slot_drop.h"
#include "engine/replica/waiting_frames.h"
#include "ring/core/store.h"
#include "ring/core/topology.h"
#include "src/peers/store/foreign_keys.h"
#include "src/peers/store/key_indexes.h"

namespace dyno {

[[nodiscard]] inline Digest digest_of(Version version) {
  return {version.low, version.high};
}
[[nodiscard]] inline Version version_of(Digest digest) {
  return {digest.low, digest.high};
}

class RingStore : public Store {
 public:
  // The node's wall clock, in ms of Unix time.
  using WallClock = std::function<int64_t()>;

  RingStore(Replica& replica, const Topology& topology, NodeIndex self, WallClock unix_ms)
      : replica_(replica),
        topology_(std::make_shared<const Topology>(topology)),
        self_(self),
        holds_all_(topology.node(self).held == RangeSet{kAllTokens}),
        unix_ms_(std::move(unix_ms)) {}

  [[nodiscard]] bool has_time() override;
  size_t expect(std::span<const std::string_view> frames) override {
    return prefetch_merges(replica_, frames);
  }
  void expect_keys(std::span<const RequestKey> keys) override;
  void ask_ahead(std::string_view frames) override;
  void ask_ahead_for_export(SlotIndex slot, TokenRange range,
                            std::span<const uint64_t> hashes) override;
  void note_reads(std::span<const KeyRead> keys) override;
  [[nodiscard]] Applied apply(std::string_view frames, RackNumber writer) override {
    if (!has_time() || needs_taken_slot(frames)) return {.refusal = Refusal::kNoTime};
    return has_room(frames) ? merge_all(frames, writer, unix_ms_()) : kLater;
  }
  [[nodiscard]] Applied apply_state(std::string_view frames) override {
    return has_room(frames) ? merge_all(frames, kNoWriter, unix_ms_()) : kLater;
  }
  [[nodiscard]] Committed apply_committed(std::string_view frames, Stamp stamp,
                                          size_t bytes_max) override;
  [[nodiscard]] std::vector<Frame> split(std::string_view frames, Stamp stamp) override;
  [[nodiscard]] bool undo(std::string_view frames, bool keeps_actor) override;
  [[nodiscard]] Version version(const RequestKey& key, bool tombstones) override;
  [[nodiscard]] bool export_key(const RequestKey& key, std::string* frames) override;
  [[nodiscard]] Exported export_rest(const RequestKey& key, Stamp since, HistoryPlace* place,
                                     std::string* frames) override;
  [[nodiscard]] Stamp flushed(const RequestKey& key) override;
  [[nodiscard]] std::string flush_frame(const RequestKey& key, Stamp stamp) override;
  [[nodiscard]] bool lacks_rest(const RequestKey& key, HistoryPlace place) override;
  [[nodiscard]] Compared compare(const RequestKey& key, Version known, bool tombstones) override;
  [[nodiscard]] bool has_had(const RequestKey& key, NodeIndex node, HistoryPlace place,
                             Version version) override;
  [[nodiscard]] bool may_await(const RequestKey& key) override;
  [[nodiscard]] Stamp latest(const RequestKey& key) override;
  [[nodiscard]] bool is_cold(const RequestKey& key) override;
  [[nodiscard]] HistoryPlace had_from(NodeIndex node, const RequestKey& key) override;
  [[nodiscard]] bool is_damaged(SlotIndex slot) override;
  [[nodiscard]] uint64_t omissions() const override { return omissions_; }
  [[nodiscard]] SlotSet begin_replacing() override;
  void end_replacing() override;
  [[nodiscard]] Lost lost() override;
  [[nodiscard]] bool is_any_lost(std::span<const std::string_view> names) override;
  [[nodiscard]] bool end_losses(SlotIndex slot, uint64_t number, bool are_whole,
                                size_t* keys_left) override;
  [[nodiscard]] uint32_t losses() override { return replica_.losses(); }
  [[nodiscard]] Applied apply_rest(const RequestKey& key, NodeIndex from, HistoryPlace place,
                                   uint32_t losses, std::string_view frames) override;
  [[nodiscard]] SlotDigest digest(SlotIndex slot, TokenRange range, bool live_only) override;
  [[nodiscard]] size_t tombstone_keys(SlotIndex slot) override;
  uint64_t list(SlotIndex slot, TokenRange range, ListPage page,
                std::vector<KeyDigest>* keys) override;
  [[nodiscard]] bool must_await(SlotIndex slot) override { return awaits_slot_ = is_taken(slot); }
  bool prepare_list(SlotIndex slot, bool begins) override;
  void list_same(SlotIndex slot, TokenRange range, bool is_first_page,
                 std::span<const ListedKey> others, std::vector<KeyDigest>* keys) override;
  [[nodiscard]] size_t export_hashes(SlotIndex slot, TokenRange range,
                                     std::span<const uint64_t> hashes, size_t bytes_max,
                                     std::string* part, std::string* frames) override;
  [[nodiscard]] Stamp watermark() override;
  [[nodiscard]] bool observe(Stamp stamp) override;
  Stamp keep_known(Stamp known, Stamp horizon) override;
  void keep_lineage(const Lineage& lineage) override;
  void lease_actor(Stamp born, Stamp until) override { replica_.lease_actor(born, until); }
  bool drop_until(Stamp limit, const SlotSet& spared) override;
  void follow(const SharedTopology& topology) override;
  void adapt(bool gains) override;
  void limit_expiry(int64_t unix_ms) override { replica_.keyspace().limit_expiry(unix_ms); }
  [[nodiscard]] bool drop_foreign() override {
    return foreign_.erase_some(unix_ms_(), replica_.ranges());
  }
  [[nodiscard]] bool is_crowded() const override;
  void note_written_at(Stamp stamp) override { oldest_write_ = std::min(oldest_write_, stamp); }
  [[nodiscard]] Stamp clock() override { return replica_.clock().last(); }

  // From its next call on, apply() merges for this long, but at least a few frames. The time before
  // does not count: an unfinished batch is decoded again in each turn, which on a slow machine
  // would leave none for merging. Without this call there is no limit.
  void begin_turn(int64_t budget_us);
  // There was more to merge than the time allowed.
  [[nodiscard]] bool is_out_of_time() const { return is_out_of_time_; }
  // apply() has stopped in this turn with kNoTime, since a long command has a slot that it needs.
  [[nodiscard]] bool awaits_slot() const { return awaits_slot_; }
  // The oldest stamp that note_written_at() was told since the last call; UINT64_MAX if none.
  [[nodiscard]] Stamp take_oldest_write() { return std::exchange(oldest_write_, UINT64_MAX); }
  // Whether a long command has locked the slot. May wait 10 ms to find out.
  [[nodiscard]] bool is_taken(SlotIndex slot);

  // While a long command of this lane runs on a thread that has left the loop, the ring does not
  // get its writes: the watermark stays below them. The command must have begun after the last
  // call of watermark(). Returns what release_watermark() needs.
  [[nodiscard]] Stamp hold_watermark() { return *holds_.insert(clock_seen_); }
  void release_watermark(Stamp hold) { holds_.erase(holds_.find(hold)); }
  [[nodiscard]] bool runs_command_from(Stamp stamp) const override {
    return !holds_.empty() && *holds_.begin() <= stamp;
  }
  [[nodiscard]] size_t hold_count() const { return holds_.size(); }
  // The ring does not have all writes above this stamp yet; 0: it has all.
  void limit_watermark(Stamp stamp) { watermark_limit_ = stamp; }

 private:
  static inline const Applied kLater{.refusal = Refusal::kNotYet};
  static constexpr RackNumber kNoWriter = 0;  // The frames are states.
  // When a value is on disk, how many of the following states have theirs read ahead, to merge or
  // to send.
  static constexpr size_t kAskedAhead = 64;

  [[nodiscard]] bool has_room(std::string_view frames);
  [[nodiscard]] Version unique_version();
  // Null if it has none. REQUIRES: the slot is locked.
  [[nodiscard]] KeyHistory* history_of(const RequestKey& key);
  // These three require that the slot is locked.
  [[nodiscard]] Version dead_version(SlotIndex slot, int db, std::string_view name);
  [[nodiscard]] Version listed_version(SlotIndex slot, std::span<const NamedKey> keys);
  [[nodiscard]] std::vector<KeyDigest> flushes_of(TokenRange range) const;
  [[nodiscard]] bool merge_later();
  void ask_for_slots(uint32_t first, Stamp limit);
  // False: the frame has to wait.
  [[nodiscard]] bool merge_committed(std::string_view frame, Stamp stamp, Committed* done);
  [[nodiscard]] bool undo_flushes(std::string_view frames);
  [[nodiscard]] Refusal read_next(std::string_view frame, RackNumber writer);
  [[nodiscard]] Applied merge_all(std::string_view frames, RackNumber writer, int64_t unix_ms);
  [[nodiscard]] bool needs_taken_slot(std::string_view frames);

  Replica& replica_;
  SharedTopology topology_;
  const NodeIndex self_;
  bool holds_all_;
  const WallClock unix_ms_;
  std::vector<Delta> deltas_;           // Of the frame that merge_all() works on.
  std::vector<std::string_view> keys_;  // Applied::keys.
  WaitingFrames waiting_{replica_};
  ForeignKeys foreign_{replica_};
  std::map<Token, ForeignKeys> flushed_;  // Flushes that are being undone, by their first token.
  std::optional<int64_t> budget_us_;
  int64_t turn_ends_us_ = 0;
  uint32_t merged_ = 0;        // Frames in this turn.
  bool merged_large_ = false;  // The last one took long.
  bool is_out_of_time_ = false;
  Stamp oldest_write_ = UINT64_MAX;
  bool awaits_slot_ = false;
  int64_t patience_us_ = 0;  // What is left of it in this period.
  int64_t patient_again_us_ = 0;
  std::multiset<Stamp> holds_;
  Stamp clock_seen_ = 0;  // By the last watermark().
  Stamp watermark_limit_ = 0;
  Stamp dropping_until_ = 0;  // 0: no drop is in progress.
  Stamp dropped_until_ = 0;   // The largest limit so far.
  uint32_t next_dropped_ = 0;
  std::optional<SlotDrop> slot_drop_;  // Of that slot, while it waits for values.
  KeyIndexes indexes_{replica_};
  uint64_t omissions_ = 0;
  int64_t unique_versions_ = 0;
  std::string later_;  // Of a dropped slot: data that stays, but is not stored again yet.
};

}  // namespace dyno
