// SPDX-License-Identifier: Apache-2.0
//
// Who owns what: the static list of nodes, and every question about it. Each rack is a complete
// ring: within it, a node owns the tokens from each of its own up to, but not including, the rack's
// next token, around the ring. A data center holds as many copies of a key as it has racks.
//
// All nodes compute the same topology from the same list, in whatever order it was written. Nodes
// are numbered by (data center, rack, smallest token), racks from 1 by (data center, rack). Data
// centers are sorted by name, unless an order is configured. The fingerprint covers everything but
// hosts and ports.
//
// A ring grows by whole data centers at the end of the list. Existing numbers do not change, so two
// nodes can communicate when the list of one begins with that of the other. For the same reason a
// data center that is gone stays in the list as retired: it owns nothing, and nodes ignore it.
//
// Constant once made; shared by all threads.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/token_range.h"
#include "ring/core/slot_table.h"

namespace dyno {

using NodeIndex = uint16_t;
inline constexpr NodeIndex kNoNode = 0xffff;
// A rack's number in stamps, 1 to 255.
using RackNumber = uint8_t;
inline constexpr size_t kRacksMax = 255;
inline constexpr size_t kNodesMax = 1024;
inline constexpr size_t kTokensMax = 1024;  // Of one node.
inline constexpr size_t kNameBytesMax = 64;

// Where a node listens for its peers.
struct PeerAddress {
  std::string host;
  uint16_t port = 0;

  [[nodiscard]] std::string text() const;  // host:port

  friend bool operator==(const PeerAddress&, const PeerAddress&) = default;
};
// Whether `host` is not empty and has no blanks, quotes or control characters.
[[nodiscard]] bool may_be_host(std::string_view host);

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

// What the configuration says about the data centers besides their nodes.
struct DataCenterPlan {
  std::vector<std::string> order;  // All data centers; empty: sorted by name.
  std::vector<std::string> retired;
};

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
    std::vector<Token> tokens;  // Ascending.
    PeerAddress address;  // As the configuration says: the node may have moved (address_book.h).
    RackNumber rack_number = 0;
    uint16_t dc_index = 0;
    std::vector<TokenRange> ranges;  // Ascending; what it owns.
    std::vector<NodeIndex> sharers;  // Ascending; nodes of other racks that share keys with it.
  };
  struct Rack {
    std::string name;
    RackNumber number = 0;
    uint16_t dc_index = 0;
    std::vector<NodeIndex> nodes;
  };
  struct DataCenter {
    std::string name;
    std::vector<RackNumber> racks;  // None: it is retired.
    // How many racks are a majority.
    [[nodiscard]] size_t quorum() const { return racks.empty() ? 0 : racks.size() / 2 + 1; }
  };

  // Checks the list and builds the topology. Specs with the same host, port, data center and rack
  // are one node with several tokens. Returns why the list is refused, with what was expected;
  // empty if it is not.
  [[nodiscard]] static std::string make(const std::vector<NodeSpec>& specs, Topology* topology,
                                        const DataCenterPlan& plan = {});

  [[nodiscard]] const std::vector<Node>& nodes() const { return nodes_; }
  [[nodiscard]] const Node& node(NodeIndex index) const { return nodes_[index]; }
  // Without the racks of retired data centers.
  [[nodiscard]] const std::vector<Rack>& racks() const { return racks_; }
  // The node is alone in its rack, and so owns all keys.
  [[nodiscard]] bool owns_all(NodeIndex node) const {
    return rack(this->node(node).rack_number).nodes.size() == 1;
  }
  [[nodiscard]] bool has_rack(RackNumber number) const {
    return number != 0 && number <= all_racks_.size();
  }
  [[nodiscard]] const Rack& rack(RackNumber number) const { return all_racks_[number - 1]; }
  [[nodiscard]] const std::vector<DataCenter>& dcs() const { return dcs_; }
  [[nodiscard]] bool is_retired(NodeIndex index) const { return nodes_[index].ranges.empty(); }
  // The node with exactly these tokens, or kNoNode.
  [[nodiscard]] NodeIndex find(std::string_view dc, std::string_view rack,
                               std::span<const Token> tokens) const;
  [[nodiscard]] uint64_t fingerprint() const { return fingerprints_.back(); }
  // The fingerprints of the list's first data center, of its first two, and so on up to all.
  [[nodiscard]] const std::vector<uint64_t>& fingerprints() const { return fingerprints_; }
  // One rack: nothing is replicated.
  [[nodiscard]] bool is_single_replica() const { return racks_.size() == 1; }

  // The node of a rack that owns a token: one table look-up, unless the token's slot is split.
  // kNoNode when the rack is retired.
  [[nodiscard]] NodeIndex owner(RackNumber rack, Token token) const {
    const Ring& ring = rings_[rack - 1];
    NodeIndex index = ring.by_slot[slot_of(token)];
    return index != kSplitSlot ? index : owner_in_split_slot(ring, token);
  }
  [[nodiscard]] bool owns(NodeIndex index, Token token) const {
    return owner(nodes_[index].rack_number, token) == index;
  }
  // True when all tokens of a slot have one owner in the rack.
  [[nodiscard]] bool is_whole(RackNumber rack, SlotIndex slot) const {
    return rings_[rack - 1].by_slot[slot] != kSplitSlot;
  }
  // Slots with equal numbers have the same owner in every rack; 0: the slot is split in some rack.
  [[nodiscard]] uint16_t owner_set(SlotIndex slot) const { return owner_sets_[slot]; }
  // The tokens that both nodes own, ascending.
  [[nodiscard]] std::vector<TokenRange> shared_ranges(NodeIndex a, NodeIndex b) const;
  [[nodiscard]] bool same_dc(NodeIndex a, NodeIndex b) const {
    return node(a).dc_index == node(b).dc_index;
  }
  // False also for a number that no rack has, as that of a false stamp.
  [[nodiscard]] bool is_far_rack(RackNumber number, NodeIndex from) const {
    return has_rack(number) && rack(number).dc_index != node(from).dc_index;
  }
  // Whether the nodes have a key in common. A node has with itself.
  [[nodiscard]] bool overlap(NodeIndex a, NodeIndex b) const;
  // Whether each key of the node belongs to one of `others`, too.
  [[nodiscard]] bool is_covered(NodeIndex index, std::span<const NodeIndex> others) const;

  // The tokens that the node's flushes name: all, unless a sharer has keys that the node lacks.
  [[nodiscard]] std::vector<TokenRange> flushed_ranges(NodeIndex index) const;

  // The rack of a data center that originates quorum writes to a slot, among the healthy ones; 0 if
  // there is none. Nodes that agree on which racks are healthy agree on the result. Adjacent slots
  // with the same owners are divided evenly, in one stretch for each rack. When a rack leaves, its
  // stretch is divided among the others in the same way, and no other slot moves.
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
  [[nodiscard]] std::string describe_owners(Token token,
                                            std::span<const PeerAddress> addresses) const;
  [[nodiscard]] std::string describe_status(std::span<const NodeStatus> statuses,
                                            std::span<const PeerAddress> addresses) const;
  // Dynomite's /cluster_describe.
  [[nodiscard]] std::string describe_json(std::span<const PeerAddress> addresses) const;

 private:
  static constexpr NodeIndex kSplitSlot = 0xfffe;
  struct Ring {
    struct Point {
      Token token;
      NodeIndex node;
    };
    std::vector<Point> points;     // Ascending by token.
    SlotTable<NodeIndex> by_slot;  // The owner of all tokens of the slot, or kSplitSlot.
  };
  [[nodiscard]] static NodeIndex owner_in_split_slot(const Ring& ring, Token token);
  [[nodiscard]] std::string order_dcs(const DataCenterPlan& plan);
  void number_nodes();
  [[nodiscard]] std::string retire(const std::vector<std::string>& names);
  void build_ring(const Rack& rack);
  void find_sharers();
  void number_owner_sets();
  void divide_slots();
  void take_fingerprints();

  std::vector<Node> nodes_;
  std::vector<Rack> all_racks_;  // Rack n is at n - 1.
  std::vector<Rack> racks_;
  std::vector<DataCenter> dcs_;
  std::vector<Ring> rings_;  // By rack, including retired ones.
  SlotTable<uint16_t> owner_sets_;
  std::vector<SlotTable<RackNumber>> first_racks_;  // By data center.
  // By data center and slot: the slot's position in the stretch of slots with the same owners, in
  // 2^-32 of the stretch.
  std::vector<std::vector<uint32_t>> places_;
  std::vector<uint64_t> fingerprints_;
};

}  // namespace dyno
