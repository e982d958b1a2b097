// SPDX-License-Identifier: Apache-2.0
//
// The part of the store (store.h) by which a request compares single keys with another node's, and
// gets what this node lacks of them.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "engine/replica/delta/stamp.h"
#include "protocol/peer_message.h"
#include "ring/core/merge_store.h"
#include "ring/core/request.h"
#include "ring/core/version.h"

namespace dyno {

class KeyStore {
 public:
  // kTooLarge: nothing was appended, since writing all of the key at once would stall the node.
  // kUnreadable: nor here, since the disk does not give its value back.
  enum class Exported : uint8_t { kDone, kNotYet, kTooLarge, kUnreadable };

  virtual ~KeyStore() = default;

  // Hint: the versions of these keys are about to be read.
  virtual void expect_keys(std::span<const RequestKey> /*keys*/) {}
  // Hint: clients of another node have read these keys.
  virtual void note_reads(std::span<const KeyRead> /*keys*/) {}
  // Zero for a key that never existed. With `tombstones`, the version covers tombstones;
  // without, it need not.
  virtual Version version(const RequestKey& key, bool tombstones) = 0;
  // Appends the key's state as frames, including tombstones, for a node that has this node's state
  // of it up to `*place`. It may leave that part out, so that a large key costs only what has
  // changed. `*place` becomes the place that the other node reaches by merging the result. If the
  // given place is not empty, it may also append nothing and postpone the place. The other node has
  // all writes up to `since`.
  [[nodiscard]] virtual Exported export_rest(const RequestKey& key, Stamp since,
                                             HistoryPlace* place, std::string* frames) = 0;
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
  virtual MergeStore::Applied apply_rest(const RequestKey& key, NodeIndex from, HistoryPlace place,
                                         uint32_t losses, std::string_view frames) = 0;
  // Hint: these frames wait behind some that apply_rest() could not merge yet.
  virtual void ask_ahead_for_rest(std::string_view /*frames*/) {}
  // What has come back of a lost key (engine/keyspace/lost_keys.h) is not passed on.
  [[nodiscard]] virtual bool is_any_lost(std::span<const std::string_view> /*names*/) {
    return false;
  }
  [[nodiscard]] bool is_lost(std::string_view name) { return is_any_lost({&name, 1}); }
};

}  // namespace dyno
