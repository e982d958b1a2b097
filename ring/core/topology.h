// SPDX-License-Identifier: Apache-2.0
//
// Who owns what in one epoch of the ring's document (document.h), and every question about it. Each
// rack is a complete ring: within it, a node owns the tokens from each of its own up to, but not
// including, the rack's next token, around the ring. A data center holds as many copies of a key as
// it has racks.
//
//   owns    the node runs the commands on the token in its rack
//   votes   it must have all writes: the owner, and in the phase JOINT also the next one
//   holds   it gets the writes: the owner, and from COPY to SWITCH also the next or the former one
//
// In epoch 0, all nodes compute the same topology from the same list, in whatever order it was
// written. Nodes are numbered by (data center, rack, smallest token), racks from 1 by (data center,
// rack). Data centers are sorted by name, unless an order is configured. The fingerprint covers
// everything but hosts and ports. The list only founds a ring: it never changes.
//
// A lane and the steward each have a copy, to which they assign the next epoch's. Their parts refer
// to that copy, and keep no reference into it.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/token_range.h"
#include "ring/core/document.h"
#include "ring/core/slot_table.h"

namespace dyno {

// One node as configured.
struct NodeSpec {
  std::string dc;
  std::string rack;
  std::vector<Token> tokens;
  std::string host;
  uint16_t port = 0;
};

// 0 to 4294967295 in decimal, nothing else.
[[nodiscard]] std::optional<Token> parse_token(std::string_view text);
// Dynomite's "host:port:rack:dc:token"; an IPv6 address is in brackets. Returns what is wrong with
// the text, empty if nothing is.
[[nodiscard]] std::string parse_node(std::string_view text, NodeSpec* spec);

// A set of racks, by their numbers.
class RackSet {
 public:
  void insert(RackNumber rack) { words_[rack / 64] |= uint64_t{1} << rack % 64; }
  void erase(RackNumber rack) { words_[rack / 64] &= ~(uint64_t{1} << rack % 64); }
  [[nodiscard]] bool contains(RackNumber rack) const {
    return (words_[rack / 64] >> rack % 64 & 1) != 0;
  }

 private:
  std::array<uint64_t, 4> words_{};
};

// What RING STATUS shows of a node, beside what the topology knows.
struct NodeStatus {
  std::string_view state = "UNKNOWN";
  std::string note;                  // How far behind it is, unless it is this node.
  std::vector<std::string> remarks;  // What an operator should look at.
};

class Topology {
 public:
  struct Node {
    std::string dc;
    std::string rack;
    std::vector<Token> tokens;  // Ascending; where the ranges that it owns begin. A spare has none.
    PeerAddress address;        // As the document says: the node may have moved (address_book.h).
    RackNumber rack_number = 0;
    uint16_t dc_index = 0;
    RangeSet ranges;                 // What it owns.
    RangeSet held;                   // What it holds,
    RangeSet complete;               // and of that, what it is not still copying.
    std::vector<NodeIndex> sharers;  // Ascending; other nodes that hold some of the same keys.
    bool is_involved = false;        // A change moves keys that it holds, or is to hold.
  };
  struct Rack {
    std::string name;
    RackNumber number = 0;
    uint16_t dc_index = 0;
    std::vector<NodeIndex> nodes;  // Those that own something.
  };
  struct DataCenter {
    std::string name;
    std::vector<RackNumber> racks;  // Those with owners. None: it is retired, or yet to join.
    std::vector<RackNumber> joint_racks = {};  // In the phase JOINT: those of the next layout.
    // How many racks are a majority.
    [[nodiscard]] size_t quorum() const { return racks.empty() ? 0 : racks.size() / 2 + 1; }
  };

  Topology() = default;
  explicit Topology(SharedDocument document);

  // Checks the list and builds the topology. Specs with the same host, port, data center and rack
  // are one node with several tokens. Returns why the list is refused, with what was expected;
  // empty if it is not. `dc_order` has all data centers, or none to sort them by name.
  [[nodiscard]] static std::string make(const std::vector<NodeSpec>& specs, Topology* topology,
                                        const std::vector<std::string>& dc_order = {});

  [[nodiscard]] const RingDocument& document() const { return *document_; }
  [[nodiscard]] const RingDocument::Member& member(NodeIndex index) const {
    return document_->members[index];
  }
  [[nodiscard]] uint32_t epoch() const { return document_->epoch; }
  [[nodiscard]] ChangePhase phase() const { return phase_; }
  [[nodiscard]] uint64_t hash() const { return hash_; }  // Of the document.

  [[nodiscard]] const std::vector<Node>& nodes() const { return nodes_; }
  [[nodiscard]] const Node& node(NodeIndex index) const { return nodes_[index]; }
  // Those with owners.
  [[nodiscard]] const std::vector<Rack>& racks() const { return racks_; }
  // The node is alone in its rack, and so owns all keys.
  [[nodiscard]] bool owns_all(NodeIndex node) const {
    const std::vector<NodeIndex>& owners = rack(this->node(node).rack_number).nodes;
    return owners.size() == 1 && owners.front() == node;
  }
  [[nodiscard]] bool has_rack(RackNumber number) const {
    return number != 0 && number <= all_racks_.size();
  }
  [[nodiscard]] const Rack& rack(RackNumber number) const { return all_racks_[number - 1]; }
  [[nodiscard]] const std::vector<DataCenter>& dcs() const { return dcs_; }
  // Where the requests of the node's clients run: in its data center, if that has owners.
  [[nodiscard]] uint16_t serving_dc(NodeIndex index) const {
    const uint16_t own = node(index).dc_index;
    return dcs_[own].racks.empty() ? racks_.front().dc_index : own;
  }
  [[nodiscard]] bool is_retired(NodeIndex index) const {
    return member(index).role == Role::kDeparted;
  }
  // It is retired or was removed: there are no links to it.
  [[nodiscard]] bool is_gone(NodeIndex index) const { return member(index).is_gone(); }
  // Operators see it: it is not retired, and has not left.
  [[nodiscard]] bool is_listed(NodeIndex index) const {
    return !is_retired(index) && member(index).role != Role::kLeft;
  }
  // The founder with exactly these tokens, or kNoNode.
  [[nodiscard]] NodeIndex find(std::string_view dc, std::string_view rack,
                               std::span<const Token> tokens) const;
  [[nodiscard]] uint64_t fingerprint() const { return fingerprint_; }
  // One rack, and no change: nothing is replicated.
  [[nodiscard]] bool is_single_replica() const {
    return racks_.size() == 1 && phase_ == ChangePhase::kStable;
  }

  // The node of a rack that owns a token: one table look-up, unless the token's slot is split.
  // kNoNode when the rack has no owners.
  [[nodiscard]] NodeIndex owner(RackNumber rack, Token token) const {
    return rings_[rack - 1].owner(token);
  }
  // The next owner in COPY and JOINT, the former one in SWITCH; otherwise kNoNode.
  [[nodiscard]] NodeIndex other_owner(RackNumber rack, Token token) const {
    return other_rings_.empty() ? kNoNode : other_rings_[rack - 1].owner(token);
  }
  [[nodiscard]] bool owns(NodeIndex index, Token token) const {
    return owner(nodes_[index].rack_number, token) == index;
  }
  [[nodiscard]] bool votes(NodeIndex index, Token token) const {
    return phase_ == ChangePhase::kJoint ? holds(index, token) : owns(index, token);
  }
  [[nodiscard]] bool holds(NodeIndex index, Token token) const {
    return owns(index, token) || other_owner(nodes_[index].rack_number, token) == index;
  }
  // Whether both vote on some token.
  [[nodiscard]] bool vote_together(NodeIndex a, NodeIndex b) const;
  // The racks with holders, ascending.
  [[nodiscard]] const std::vector<RackNumber>& holding_racks() const { return holding_racks_; }
  // Calls visit(node) once for each holder of the token.
  void visit_holders(Token token, const auto& visit) const {
    for (const RackNumber rack : holding_racks_) {
      const NodeIndex first = owner(rack, token);
      const NodeIndex second = other_owner(rack, token);
      if (first != kNoNode) visit(first);
      if (second != kNoNode && second != first) visit(second);
    }
  }
  // True when all tokens of a slot have one owner in the rack.
  [[nodiscard]] bool is_whole(RackNumber rack, SlotIndex slot) const {
    return rings_[rack - 1].by_slot[slot] != kSplitSlot;
  }
  // Slots with equal numbers have the same holders; 0: the slot is split in some rack.
  [[nodiscard]] uint16_t owner_set(SlotIndex slot) const { return owner_sets_[slot]; }
  // What the first node can pull from the second.
  [[nodiscard]] RangeSet shared_ranges(NodeIndex a, NodeIndex b) const {
    return intersected(nodes_[a].held, nodes_[b].complete);
  }
  [[nodiscard]] bool same_dc(NodeIndex a, NodeIndex b) const {
    return node(a).dc_index == node(b).dc_index;
  }
  // False also for a number that no rack has, as that of a false stamp.
  [[nodiscard]] bool is_far_rack(RackNumber number, NodeIndex from) const {
    return has_rack(number) && rack(number).dc_index != node(from).dc_index;
  }
  // Whether the nodes have a key in common. A node has with itself.
  [[nodiscard]] bool overlap(NodeIndex a, NodeIndex b) const;
  // Whether the node can pull each of its keys from one of `others`.
  [[nodiscard]] bool is_covered(NodeIndex index, std::span<const NodeIndex> others) const;

  // The tokens that the node's flushes name: those that it holds. In epoch 0 all, unless a sharer
  // has keys that the node lacks.
  [[nodiscard]] std::vector<TokenRange> flushed_ranges(NodeIndex index) const;

  // The rack of a data center that is asked for a slot when any may be, among the healthy ones; 0
  // if there is none. Nodes that agree on which racks are healthy agree on the result. Adjacent
  // slots with the same owners are divided evenly, in one stretch for each rack. When a rack
  // leaves, its stretch is divided among the others in the same way, and no other slot moves.
  [[nodiscard]] RackNumber preferred_rack(uint16_t dc_index, SlotIndex slot,
                                          const RackSet& healthy) const;
  // The same when all racks are healthy. REQUIRES: the data center is not retired.
  [[nodiscard]] RackNumber preferred_rack(uint16_t dc_index, SlotIndex slot) const {
    return first_racks_[dc_index][slot];
  }

  // By node, as configured.
  [[nodiscard]] std::vector<PeerAddress> addresses() const;
  // The node's share of its rack's tokens, with one decimal: "33.3".
  [[nodiscard]] std::string owned_percent(NodeIndex index) const;

  // The replies of RING, with lines ended by \n: every range with its owner in each rack; the
  // owners of a token; one line per node. `addresses` (current ones) and `statuses` are by node.
  [[nodiscard]] std::string describe(std::span<const PeerAddress> addresses) const;
  [[nodiscard]] std::string describe_owners(Token token, std::span<const PeerAddress> addresses,
                                            std::span<const NodeIndex> leaders = {}) const;
  [[nodiscard]] std::string describe_status(std::span<const NodeStatus> statuses,
                                            std::span<const PeerAddress> addresses) const;
  // Dynomite's /cluster_describe.
  // `tokens_of` gives the tokens to show in place of a node's own.
  [[nodiscard]] std::string describe_json(
      std::span<const PeerAddress> addresses,
      std::vector<Token> (*tokens_of)(const Node&) = nullptr) const;

 private:
  static constexpr NodeIndex kSplitSlot = 0xfffe;
  struct Ring {
    struct Point {
      Token token;
      NodeIndex node;
    };

    [[nodiscard]] NodeIndex owner(Token token) const {
      const NodeIndex index = by_slot[slot_of(token)];
      return index != kSplitSlot ? index : owner_in_split_slot(token);
    }
    [[nodiscard]] NodeIndex owner_in_split_slot(Token token) const;

    std::vector<Point> points;     // Ascending by token.
    SlotTable<NodeIndex> by_slot;  // The owner of all tokens of the slot, or kSplitSlot.
  };
  using Starts = std::vector<Token> RingDocument::Member::*;

  [[nodiscard]] std::vector<Ring> build_rings(Starts starts) const;
  void place_nodes();
  void list_racks();
  void find_sharers();
  void number_owner_sets();
  void divide_slots();

  SharedDocument document_;
  ChangePhase phase_ = ChangePhase::kStable;
  uint64_t hash_ = 0;
  std::vector<Node> nodes_;
  std::vector<Rack> all_racks_;  // Rack n is at n - 1.
  std::vector<Rack> racks_;
  std::vector<DataCenter> dcs_;
  std::vector<RackNumber> holding_racks_;
  std::vector<Ring> rings_;        // By rack, including those without owners.
  std::vector<Ring> other_rings_;  // The same for other_owner(); empty in other phases.
  SlotTable<uint16_t> owner_sets_;
  std::vector<SlotTable<RackNumber>> first_racks_;  // By data center.
  // By data center and slot: the slot's position in the stretch of slots with the same owners, in
  // 2^-32 of the stretch.
  std::vector<std::vector<uint32_t>> places_;
  uint64_t fingerprint_ = 0;
};
using SharedTopology = std::shared_ptr<const Topology>;

}  // namespace dyno
