// SPDX-License-Identifier: Apache-2.0
//
// The keys of which a lane has acknowledged a write that it could not merge: a change of a part of
// a string that it does not have, or a later deadline for data that it has dropped. Each stays
// until a pull from that writer has succeeded which began after the write. Meanwhile the node must
// not count as a copy: not for writes of the key that wait for it, nor for WAIT (oldest()).
//
//   due      no pull has begun since the last such write
//   asked    one has; the coordinator repeats it if it fails
//   aside    the writer is away, and another replica is asked instead. That one may lack the key
//            too, so it is due again when the writer returns
//
// For the thread of the lane.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "engine/replica/delta/stamp.h"
#include "ring/core/request.h"

namespace dyno {

class LackingKeys {
 public:
  // For the keys of one writer.
  static constexpr size_t kBytesMax = size_t{32} << 20;
  // In place of a stamp: later than all.
  static constexpr Stamp kNoWrite = std::numeric_limits<Stamp>::max();

  explicit LackingKeys(size_t node_count) : writers_(node_count) {}

  // Makes the key due. `stamp` is that of the write's frame. False if there is no room.
  [[nodiscard]] bool add(NodeIndex writer, const RequestKey& key, Stamp stamp);
  // Returns each key that has become due once.
  [[nodiscard]] std::optional<RequestKey> take_due(NodeIndex writer);
  // For any pull of one key: it begins, and it has succeeded. Those of a key do not overlap.
  void note_asked(NodeIndex writer, const RequestKey& key);
  void note_pulled(NodeIndex writer, const RequestKey& key);
  // REQUIRES: contains().
  void set_aside(NodeIndex writer, const RequestKey& key);
  void note_returned(NodeIndex writer);

  [[nodiscard]] bool contains(NodeIndex writer, const RequestKey& key) const {
    return writers_[writer].keys.contains(key);
  }
  [[nodiscard]] bool has_token(NodeIndex writer, Token token) const {
    return writers_[writer].tokens.contains(token);
  }
  // The first stamp among the writes that are lacking.
  [[nodiscard]] Stamp oldest(NodeIndex writer) const {
    const std::multiset<Stamp>& stamps = writers_[writer].stamps;
    return stamps.empty() ? kNoWrite : *stamps.begin();
  }

  void add_nodes(size_t node_count) { writers_.resize(node_count); }

 private:
  struct Entry {
    Stamp oldest = kNoWrite;
    std::optional<Stamp> unasked;  // The oldest of the writes since a pull last began.
    bool is_aside = false;
  };
  struct Writer {
    std::map<RequestKey, Entry> keys;
    std::set<RequestKey> due;
    std::multiset<Stamp> stamps;  // Entry::oldest of each key.
    std::multiset<Token> tokens;
    size_t bytes = 0;
    bool has_aside = false;
  };

  void set_oldest(NodeIndex writer, Entry& entry, Stamp stamp);

  std::vector<Writer> writers_;  // By node.
};

}  // namespace dyno
