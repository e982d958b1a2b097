// SPDX-License-Identifier: Apache-2.0
//
// How the ring's machines access their node's data. The process and the simulator implement it over
// the engine; tests have a small implementation of their own.
//
// No call blocks. A call that needs values from disk, or memory that is not free, requests them and
// reports "not yet"; the caller repeats it when the disk has made progress. apply() also stops,
// with kNoTime, when its share of the turn is used up.
//
// The threads of all lanes call it concurrently: the implementation locks slots as commands do.
// Commands are not run through it, since they may block: the coordinator requests them through its
// outbox (outbox.h).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/replica/delta/stamp.h"
#include "protocol/change_messages.h"
#include "protocol/link_messages.h"
#include "protocol/peer_message.h"
#include "ring/core/frame.h"
#include "ring/core/request.h"
#include "ring/core/slot_set.h"
#include "ring/core/topology.h"

namespace dyno {

// 128 bits that are equal for equal states and, except by chance, differ for different ones.
struct Version {
  uint64_t low = 0;
  uint64_t high = 0;

  Version& operator+=(Version other) {
    low += other.low;
    high += other.high;
    return *this;
  }
  friend bool operator==(const Version&, const Version&) = default;
};

// Sums over the keys of a slot. `live` covers what commands can see, `dead` the tombstones
// that are still kept.
struct SlotDigest {
  Version live;
  Version dead;

  friend bool operator==(const SlotDigest&, const SlotDigest&) = default;
};

struct KeyDigest {
  uint64_t hash = 0;  // Of database and name: the same on all nodes.
  Version version;
  bool is_to_replace = false;  // Only from list_same(): see begin_replacing().
};

class Store {
 public:
  enum class Refusal : uint8_t {
    kNone = 0,
    kBroken,    // Not a valid frame, or one that no node may have written.
    kTooEarly,  // A stamp lies too far in the future.
    kNotYet,    // This frame was not merged; those before it were.
    kNoTime,    // The same, but only because the call has used up its share of the turn.
  };
  struct Applied {
    Refusal refusal = Refusal::kNone;
    // Keys for which a write says how a value changed, but this node has another value: their state
    // must be pulled from the sender of the frames.
    std::vector<std::pair<DatabaseIndex, std::string>> to_pull;
    size_t taken = 0;          // Bytes of the frames merged before one that is not yet.
    bool passed_over = false;  // For states: some were refused, and the others merged.
    // For writes that were merged: their keys. Valid until the next call.
    std::span<const std::string_view> keys = {};
  };

  virtual ~Store() = default;

  // Whether the link's share of the turn allows one more piece of work, such as a frame.
  [[nodiscard]] virtual bool has_time() { return true; }
  // Hint: these frames are about to be applied, one by one. Returns for how many it prepared.
  virtual size_t expect(std::span<const std::string_view> frames) { return frames.size(); }
  // Hint: the versions of these keys are about to be read.
  virtual void expect_keys(std::span<const RequestKey> /*keys*/) {}
  // Hint: this frame waits behind one that is not yet merged. Requests its values from disk.
  virtual void ask_ahead(std::string_view /*frame*/) {}
  // The same for keys that export_hashes() will soon begin with.
  virtual void ask_ahead_for_export(SlotIndex, TokenRange, std::span<const uint64_t> /*hashes*/) {}
  // Hint: the frames that a stream brings now were written at this stamp, or later.
  virtual void note_written_at(Stamp /*stamp*/) {}
  // Hint: clients of another node have read these keys.
  virtual void note_reads(std::span<const KeyRead> /*keys*/) {}
  // Merges frames in order, each as a whole or not at all if its values fit into memory. Skips keys
  // that this node does not hold. They are writes of a node of the rack `writer`: one that adds
  // data in another rack's name, or has nothing for this node, is broken.
  virtual Applied apply(std::string_view frames, RackNumber writer) = 0;
  // The same for requested states, which do not say what their writes replaced. Skips states that
  // are refused, and reports the refusal at the end.
  virtual Applied apply_state(std::string_view frames) = 0;

  // For the entries of a group's log (ring/consensus/entry_log.h), whose frames have one token
  // each, or are flushes.
  struct Committed {
    size_t taken = 0;             // Bytes of the frames that are done with.
    std::vector<Token> unmerged;  // Their keys must be pulled from another member.
    bool has_to_wait = false;     // For the disk, or for a long command.
  };
  // Merges about `bytes_max`, and at least one frame. Deadlines count as they did when the frames
  // were written, which was at `stamp` or later.
  [[nodiscard]] virtual Committed apply_committed(std::string_view frames, Stamp stamp,
                                                  size_t bytes_max) = 0;
  // As frames for streams.
  [[nodiscard]] virtual std::vector<Frame> split(std::string_view frames, Stamp stamp) = 0;
  [[nodiscard]] std::vector<Token> tokens_in(std::string_view frames) {
    std::vector<Token> tokens;
    for (const Frame& frame : split(frames, 0)) {
      tokens.insert(tokens.end(), frame.tokens.begin(), frame.tokens.end());
    }
    return tokens;
  }
  [[nodiscard]] bool has_flush(std::string_view frames) {
    return std::ranges::any_of(split(frames, 0),
                               [](const Frame& each) { return each.tokens.empty(); });
  }
  // All, if they have a flush.
  [[nodiscard]] SlotSet slots_in(std::string_view frames) {
    SlotSet slots;
    for (const Frame& frame : split(frames, 0)) slots.insert_tokens(frame.tokens);
    return slots;
  }
  // Forgets their keys without a trace; for a flush, all keys and flushes of its tokens. False: it
  // is not done, and must be repeated.
  // Unless it `keeps_actor`, the node adds to counters as a new actor, since it has lost totals.
  [[nodiscard]] virtual bool undo(std::string_view frames, bool keeps_actor) = 0;

  // Zero for a key that never existed. With `tombstones`, the version covers tombstones;
  // without, it need not.
  virtual Version version(const RequestKey& key, bool tombstones) = 0;
  // Appends the key's whole state as frames, including tombstones. False: not yet.
  [[nodiscard]] virtual bool export_key(const RequestKey& key, std::string* frames) = 0;
  // kTooLarge: nothing was appended, since writing all of the key at once would stall the node.
  // kUnreadable: nor here, since the disk does not give its value back.
  enum class Exported : uint8_t { kDone, kNotYet, kTooLarge, kUnreadable };
  // Like export_key(), for a node that has this node's state of the key up to `*place`. It may
  // leave that part out, so that a large key costs only what has changed. `*place` becomes the
  // place that the other node reaches by merging the result. If the given place is not empty, it
  // may also append nothing and postpone the place. The other node has all writes up to `since`.
  [[nodiscard]] virtual Exported export_rest(const RequestKey& key, Stamp /*since*/,
                                             HistoryPlace* place, std::string* frames) {
    *place = {};
    return export_key(key, frames) ? Exported::kDone : Exported::kNotYet;
  }
  // The stamp of the key's last flush, of which its state does not tell; 0: none.
  virtual Stamp flushed(const RequestKey& /*key*/) { return 0; }
  // A frame that does to this key alone what a flush at the stamp does.
  virtual std::string flush_frame(const RequestKey& /*key*/, Stamp /*stamp*/) { return {}; }
  // Whether export_rest() would return kNotYet. Requests what is missing.
  [[nodiscard]] virtual bool lacks_rest(const RequestKey& /*key*/, HistoryPlace /*place*/) {
    return false;
  }
  // The version here, and the place that a node with the version `known` has reached: none, unless
  // the key has that version or had it recently.
  struct Compared {
    Version version;
    HistoryPlace place;
  };
  virtual Compared compare(const RequestKey& key, Version /*known*/, bool tombstones) {
    return {version(key, tombstones), {}};
  }
  // `node` postponed its answer and sent only its version. True if this node has already had that
  // version, and so lacks nothing.
  virtual bool has_had(const RequestKey& /*key*/, NodeIndex /*node*/, HistoryPlace /*place*/,
                       Version /*version*/) {
    return false;
  }
  // Whether waiting for the streams is a way to get the key: copying it takes longer, and nothing
  // that they have brought of it may have been dropped here.
  [[nodiscard]] virtual bool may_await(const RequestKey& /*key*/) { return false; }
  // The stamp of the key's latest change, a removal included; 0 if none is known.
  virtual Stamp latest(const RequestKey& /*key*/) { return 0; }
  // Whether all or some of the key's value is only on disk.
  [[nodiscard]] virtual bool is_cold(const RequestKey& /*key*/) { return false; }
  // This node's place in `node`'s history of the key, or HistoryPlace::waiting().
  virtual HistoryPlace had_from(NodeIndex /*node*/, const RequestKey& /*key*/) { return {}; }
  // Grows whenever this node loses part of a key, which invalidates the places that it has reached.
  virtual uint32_t losses() { return 0; }
  // Merges what export_rest() returned at `from`, with its place; nothing, if the states were
  // equal. `losses` is what losses() returned before the question. Applied::to_pull has the key if
  // its whole state is needed.
  virtual Applied apply_rest(const RequestKey& /*key*/, NodeIndex /*from*/, HistoryPlace /*place*/,
                             uint32_t /*losses*/, std::string_view frames) {
    return apply_state(frames);
  }

  // `live_only`: leaves out `dead`, which takes longer. Where finding out would take long, digests
  // and listed versions may be such that they equal no others.
  virtual SlotDigest digest(SlotIndex slot, TokenRange range, bool live_only) = 0;
  // How many keys of the slot have tombstones, which is what `dead` costs.
  virtual size_t tombstone_keys(SlotIndex /*slot*/) { return 0; }
  // Lists keys with any state, including those of which only tombstones remain: about
  // `page.keys_max` of them, by ascending hash. Returns the first hash of the next page, or 0.
  // Later pages need not have keys that got their first state after the first page was listed. The
  // first pages of a large slot are empty: each is a step of the work that the others need.
  virtual uint64_t list(SlotIndex slot, TokenRange range, ListPage page,
                        std::vector<KeyDigest>* keys) = 0;
  // A long command has the slot. To wait for it would silence the node.
  [[nodiscard]] virtual bool must_await(SlotIndex /*slot*/) { return false; }
  // A step of that work for list_same(). True: none is left. `begins`: before the first page.
  virtual bool prepare_list(SlotIndex /*slot*/, bool /*begins*/) { return true; }
  // Like list(), for the keys of another node's page.
  virtual void list_same(SlotIndex slot, TokenRange range, bool is_first_page,
                         std::span<const ListedKey> others, std::vector<KeyDigest>* keys) = 0;
  // Appends the states of the keys with these hashes, at least one and up to about `bytes_max`
  // bytes. Returns how many hashes are answered completely; 0 and no bytes: not yet. `part` says
  // where the first state continues. If it is not null, the last state may be incomplete; `part`
  // then says where that one continues.
  virtual size_t export_hashes(SlotIndex slot, TokenRange range, std::span<const uint64_t> hashes,
                               size_t bytes_max, std::string* part, std::string* frames) = 0;

  // For restoration.h. Whether lists and states of the slot may leave out keys that cannot be read.
  [[nodiscard]] virtual bool is_damaged(SlotIndex /*slot*/) { return false; }
  // How often export_hashes() has left out a key that this node keeps, but cannot read.
  [[nodiscard]] virtual uint64_t omissions() const { return 0; }
  // As in engine/keyspace/unreadable_keys.h.
  [[nodiscard]] virtual SlotSet begin_replacing() { return {}; }
  virtual void end_replacing() {}
  // As in engine/keyspace/lost_keys.h. What has come back of these keys is not passed on.
  struct Lost {
    uint64_t last = 0;
    Stamp latest = 0;
    SlotSet slots;
  };
  [[nodiscard]] virtual Lost lost() { return {}; }
  [[nodiscard]] virtual bool is_any_lost(std::span<const std::string_view> /*names*/) {
    return false;
  }
  [[nodiscard]] bool is_lost(std::string_view name) { return is_any_lost({&name, 1}); }
  // Ends some of the slot's losses up to this number; they count against `*keys_left`. False if
  // more remain. `are_whole`: what is in memory may replace their records on disk.
  [[nodiscard]] virtual bool end_losses(SlotIndex, uint64_t /*number*/, bool /*are_whole*/,
                                        size_t* /*keys_left*/) {
    return true;
  }

  // Saves with the data that this node knows every write up to `known`, and that tombstones
  // up to `horizon`, which is not larger, may be dropped. Returns up to which stamp the node would
  // know every write after a restart; `known`, if no data outlives the process.
  virtual Stamp keep_known(Stamp known, Stamp /*horizon*/) { return known; }
  // Saves that, too. A restart that finds what keep_known() is told next also finds this, and
  // one that misses what drop_until() drops next finds `dropped`.
  virtual void keep_lineage(const Lineage& /*lineage*/) {}
  // Increments up to `until` may count as those of the rack's actor for data of this birth.
  virtual void lease_actor(Stamp /*born*/, Stamp /*until*/) {}
  // Keys with a later deadline must stay, since an entry that is not merged yet may extend it.
  virtual void limit_expiry(int64_t /*unix_ms*/) {}
  // Drops everything up to `limit`, including tombstones, and nothing later or in the slots
  // `spared`. Called repeatedly until it returns true: everything is dropped.
  virtual bool drop_until(Stamp limit, const SlotSet& spared) = 0;

  // The thread of this store has installed another epoch.
  virtual void follow(const SharedTopology& /*topology*/) {}
  // The steward's, as are the next four. Called after follow() and before any lane knows the epoch:
  // adapts what all threads share. `gains`: this node will run commands on further tokens.
  virtual void adapt(bool /*gains*/) {}
  // Stores the document so that the next process finds it. False if that has failed.
  [[nodiscard]] virtual bool keep_document(const RingDocument& /*document*/) { return true; }
  // Erases the keys and flushes of tokens that this node does not hold, without any trace. Called
  // repeatedly until it returns true.
  [[nodiscard]] virtual bool drop_foreign() { return true; }
  // Gives stamps to data that has none, since it had no replicas. Likewise.
  [[nodiscard]] virtual bool stamp_all() { return true; }
  [[nodiscard]] virtual MemoryUse memory_use() const { return {}; }

  // Tombstones take up much of the memory.
  [[nodiscard]] virtual bool is_crowded() const { return false; }

  // A stamp at or above that of every write of this lane's thread that was handed to the ring, and
  // below that of every other write that the thread has run, runs or will run. Advances with time
  // when nothing is written.
  virtual Stamp watermark() = 0;
  // Whether a command of this lane's thread that may have begun by this stamp is still running.
  [[nodiscard]] virtual bool runs_command_from(Stamp) const { return false; }
  // Takes note of a peer's clock. False if it is too far ahead.
  virtual bool observe(Stamp stamp) = 0;
  // The largest stamp drawn or seen so far, at least this node's time. Later stamps are larger.
  virtual Stamp clock() = 0;
};

}  // namespace dyno
