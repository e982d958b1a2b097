// SPDX-License-Identifier: Apache-2.0
//
// The members of a ring and their tokens, in one epoch. Epoch 0 follows from ring.seeds; the nodes
// agree on each later one (docs/internals/membership.md). Whether a node is up is no part of it.
//
// Members, racks and data centers keep their numbers. New ones are appended, and once a list is
// full they take the numbers of departed ones. The roles say what operators want. While the tokens
// do not match them, a change leads from `tokens` to `next` through its phases.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ring/core/node_index.h"
#include "ring/core/range_set.h"

namespace dyno {

// The numbers of both enums are part of the protocol.
enum class Role : uint8_t {
  kSpare = 0,     // Has no ranges, and forwards the requests of its clients.
  kActive = 1,    // Has ranges, or is to get some.
  kLeaving = 2,   // Is to hand its ranges over.
  kLeft = 3,      // Has done so, and is a spare until it is stopped.
  kDead = 4,      // Was removed, and is refused. Others are to take its ranges.
  kDeparted = 5,  // Only keeps its number, until a new member needs it.
};

enum class ChangePhase : uint8_t {
  kStable = 0,
  kPrepare = 1,  // Future holders clean up, and the horizons of all involved nodes stand still.
  kCopy = 2,     // Writes go to old and new holders, and the new ones pull what is older.
  kJoint = 3,    // Quorums need a majority in both layouts.
  kSwitch = 4,   // The new holders count and, after the handoff, run the commands.
};
[[nodiscard]] std::string_view phase_name(ChangePhase phase);  // "COPY"

// The ranges of each member, by its number.
using Layout = std::vector<RangeSet>;

struct RingDocument {
  static constexpr size_t kAncestorsMax = 64;

  struct Rack {
    std::string name;
    uint16_t dc = 0;
    bool is_to_rebalance = false;

    void visit(auto& codec) { codec(name, dc, is_to_rebalance); }
  };
  struct Member {
    std::string name;
    RackNumber rack = 0;
    PeerAddress address;  // Where it joined: it may have moved (address_book.h).
    Role role = Role::kSpare;
    // A founder's tokens in ring.seeds, which certificates name.
    std::vector<Token> founded_with = {};
    // Ascending. It has the tokens from each up to the rack's next one, around the ring.
    std::vector<Token> tokens = {};
    std::vector<Token> next = {};  // The same after the change; none while there is no change.
    // The epoch in which it took the number of a departed member; 0: it is the first to have it.
    uint32_t succeeded = 0;

    [[nodiscard]] bool is_gone() const { return role == Role::kDead || role == Role::kDeparted; }
    void visit(auto& codec) {
      codec(name, rack, address.host, address.port, role, founded_with, tokens, next);
    }
  };

  // None if the bytes are not a valid document.
  [[nodiscard]] static std::optional<RingDocument> read(std::string_view bytes);
  [[nodiscard]] std::string bytes() const;
  // Equal on all nodes that have this epoch of this ring.
  [[nodiscard]] uint64_t hash() const;
  // A copy with the next epoch, to be edited. `draw` becomes the ring's id if it has none.
  [[nodiscard]] RingDocument successor(uint64_t draw) const;
  // False if that earlier epoch of this ring is known to have had another hash.
  [[nodiscard]] bool may_descend_from(uint32_t earlier, uint64_t earlier_hash) const;
  // This is a later epoch of that document's ring.
  [[nodiscard]] bool follows(const RingDocument& earlier) const;

  [[nodiscard]] Layout layout() const { return ranges_of(&Member::tokens); }
  [[nodiscard]] Layout next_layout() const { return ranges_of(&Member::next); }
  // Whether the member runs commands in this phase, and whether it must agree to the next epoch.
  [[nodiscard]] bool runs(NodeIndex node) const;
  [[nodiscard]] bool votes(NodeIndex node) const;
  // Departed members are not found. 0 and kNoNode: there is none.
  [[nodiscard]] NodeIndex find_member(std::string_view name) const;
  [[nodiscard]] RackNumber find_rack(std::string_view dc, std::string_view rack) const;
  [[nodiscard]] bool reuses_numbers() const;

  // Without Member::succeeded, which bytes() adds.
  void visit(auto& codec) {
    codec(ring_id, founding, epoch, ancestors, dcs, racks, members);
    codec(phase, is_aborting, began, switched);
  }

  uint64_t ring_id = 0;   // Random; 0 in epoch 0.
  uint64_t founding = 0;  // The fingerprint of ring.seeds.
  uint32_t epoch = 0;
  std::vector<uint64_t> ancestors;  // The hashes of the last epochs, the previous one last.
  std::vector<std::string> dcs;
  std::vector<Rack> racks;  // Rack n is at n - 1.
  std::vector<Member> members;
  ChangePhase phase = ChangePhase::kStable;
  bool is_aborting = false;  // The change has stepped back to kCopy, and ends with the old layout.
  uint32_t began = 0;        // The epoch in which the last change began,
  uint32_t switched = 0;     // and the last one in which commands moved to other nodes.

 private:
  [[nodiscard]] Layout ranges_of(std::vector<Token> Member::*starts) const;
  [[nodiscard]] bool is_valid() const;
};
using SharedDocument = std::shared_ptr<const RingDocument>;

}  // namespace dyno
