// SPDX-License-Identifier: Apache-2.0
//
// The basis of a quorum write: the earlier quorum writes of its keys that its node had when it ran.
// A rack counts for the write only if it has the basis too. Otherwise the death of one node could
// leave a pop without the pop before it, or a field without the longer deadline that keeps its key.
//
// A replica has
//
//   the writes of this process   when all lanes' streams have brought them (write_board.h)
//   those of other processes     always, if the node is settled (leases.h). Or if it had all
//                                of the key at some moment, and nothing of this data center was
//                                merged into the key's slot here since (Store::merges()). An equal
//                                version in the comparison before the write shows such a moment
//   both                         when it has pulled the keys after the write (Hold)
//
// It is asked to pull only if the write would otherwise fail, or has waited long. A settled node
// does not ask whether replicas in other data centers have the writes of other processes.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "ring/coordinator/write_board.h"
#include "ring/core/machine.h"
#include "ring/core/request.h"
#include "ring/core/topology.h"

namespace dyno {

// Says that a replica had all of a key when Store::merges() had some value. It is a hash, so one
// that is outdated is never found again.
using Receipt = uint64_t;

// The latest receipts of a lane. A busy key seldom has the same version on two nodes, and would
// have to be pulled for every write.
class Receipts {
 public:
  [[nodiscard]] static Receipt make(const RequestKey& key, uint32_t merges, NodeIndex node,
                                    uint32_t incarnation) {
    const std::hash<std::string_view> hash;
    const uint64_t words[] = {hash(key.name), key.db, merges, node, incarnation};
    return hash({reinterpret_cast<const char*>(words), sizeof(words)});
  }

  // `is_busy`: the key's versions differed. Such receipts are not replaced by the many others.
  void add(Receipt receipt, bool is_busy) {
    places_.resize(kPlaces);
    Place& place = places_[receipt % kPlaces];
    (is_busy ? place.busy : place.quiet) = receipt;
  }
  [[nodiscard]] bool contains(Receipt receipt) const {
    if (places_.empty()) return false;
    const Place& place = places_[receipt % kPlaces];
    return place.busy == receipt || place.quiet == receipt;
  }

 private:
  static constexpr size_t kPlaces = 4096;

  struct Place {
    Receipt busy = 0;
    Receipt quiet = 0;
  };

  std::vector<Place> places_;
};

// What one write knows of its basis.
struct Basis {
  // Of a replica.
  enum class State : uint8_t {
    kLevel,   // It lacks nothing but what the streams bring.
    kBehind,  // It may lack more.
    kHolds,   // It has pulled the keys.
  };
  enum class Pull : uint8_t { kNone, kQueued, kSent };
  // One whose acknowledgement may not be enough.
  struct Replica {
    NodeIndex node = kNoNode;
    State state = State::kLevel;
    Pull pull = Pull::kNone;
    int64_t again_us = 0;  // When it may be asked again after a failure.
    // If the comparison found that it has all: the sum of Store::merges() over the keys back then.
    std::optional<uint32_t> merges = {};
  };

  // Keeps small buffers for the next write.
  void reset() {
    earlier.orders.clear();
    *this = {.earlier = {.orders = std::move(earlier.orders)}};
  }
  // Null: the replica is level.
  [[nodiscard]] Replica* find(NodeIndex node) {
    const auto found = std::ranges::find(replicas, node, &Replica::node);
    return found == replicas.end() ? nullptr : &*found;
  }
  Replica& at(NodeIndex node) {
    Replica* found = find(node);
    return found != nullptr ? *found : replicas.emplace_back(Replica{node});
  }
  void set_behind(NodeIndex node) { at(node) = {node, State::kBehind}; }

  WriteBoard::Earlier earlier;
  std::vector<Replica> replicas;
  bool is_running = false;   // Between WriteBoard::begin() and end().
  bool is_watched = false;   // The coordinator looks at it whenever a lane has moved.
  int64_t pull_us = kNever;  // From then on it no longer relies on the streams, or on other racks.
};

// Writes of a token share the pulls of a replica, one at a time: a large value would be copied for
// each. Those of other tokens do not wait for that.
struct BasisPulls {
  std::vector<uint64_t> queued;   // Writes that wait for the next pull,
  std::vector<uint64_t> sent;     // and for this one.
  std::vector<Receipt> receipts;  // Valid if it succeeds.
  size_t answers = 0;             // Still to come: very many keys take several messages.
  bool has_failed = false;
};

}  // namespace dyno
