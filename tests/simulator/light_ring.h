// SPDX-License-Identifier: Apache-2.0
//
// A ring of many nodes in virtual time, for large_ring.cc: the real lanes and stewards, but stores
// of registers in place of engines, and a network without chance. Everything takes one tick to
// arrive. Commands are "key=value" and "key?".
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/support/small_ring.h"

namespace dyno::simulator {

class LightRing {
 public:
  static constexpr int64_t kTickMs = 5;

  // One data center of three racks with equal tokens.
  LightRing(size_t nodes, uint16_t lanes, const MeshOptions& mesh);

  void pass(int64_t ms);
  // Returns how many ms it took for the condition to hold; the test fails after `limit_ms`.
  int64_t pass_until(int64_t limit_ms, const std::function<bool()>& holds);

  // Starts a process without data. `mesh` replaces that of the ring.
  void start(NodeIndex node, std::optional<MeshOptions> mesh = {});
  void crash(NodeIndex node);
  // Nothing passes between these nodes and the others until heal(), and no link breaks.
  void cut_off(std::set<NodeIndex> nodes) { apart_ = std::move(nodes); }
  void heal();
  // The lanes other than lane 0 cannot open links to the node.
  void refuse_lanes(NodeIndex node) { refuses_lanes_ = node; }
  // Returns the number of the new node, which has started.
  NodeIndex join(const std::string& rack, NodeIndex contact);

  // Returns the number by which answer() finds it.
  uint64_t begin(NodeIndex node, uint16_t lane, const std::string& command, Level level);
  // The digit of the outcome, a blank and the reply; empty while there is none.
  [[nodiscard]] const std::string& answer(uint64_t request) const { return answers_[request]; }
  std::string ask(NodeIndex node, uint16_t lane, const std::string& command, Level level);

  [[nodiscard]] size_t size() const { return nodes_.size(); }
  [[nodiscard]] Steward& steward(NodeIndex node) { return *nodes_[node]->steward; }
  [[nodiscard]] const Topology& topology() const { return *topologies_.rbegin()->second; }
  [[nodiscard]] NodeState state(NodeIndex of, NodeIndex seen_by) const;
  // All nodes have the last epoch, no change runs, and each sees all as candidates for primary.
  [[nodiscard]] bool is_whole() const;
  [[nodiscard]] size_t connections(NodeIndex node) const;  // In both directions.
  [[nodiscard]] uint64_t messages(NodeIndex node) const;   // Sent and received so far.
  // How often a node has come to take another for down.
  [[nodiscard]] uint64_t downs() const { return downs_; }

 private:
  struct Thread {
    std::unique_ptr<Lane> lane;
    std::map<NodeIndex, LinkId> links;  // That it has dialed.
    bool has_work = false;
  };
  struct Node {
    uint32_t incarnation = 0;
    uint64_t messages = 0;
    size_t connections = 0;
    SharedView view;
    std::unique_ptr<RegisterStore> store;
    std::unique_ptr<SharedLogs> logs;
    std::unique_ptr<Steward> steward;  // Null while it is down.
    std::vector<Thread> threads;
  };
  struct End {
    NodeIndex node = kNoNode;
    bool is_open = false;
    std::string unread = {};
  };
  struct Connection {
    uint16_t lane = 0;
    End dialer;
    End acceptor;
  };
  struct Packet {
    enum class Kind : uint8_t { kDial, kBytes, kClose };
    Kind kind = Kind::kBytes;
    LinkId link = 0;
    bool is_for_dialer = false;
    std::string bytes = {};
  };

  [[nodiscard]] SharedTopology topology_of(SharedDocument document);
  [[nodiscard]] End& end_of(LinkId link, bool is_dialer);
  void tick();
  void deliver(Packet packet);
  void connect(LinkId link);
  void read(LinkId link, bool is_dialer);
  void send(LinkId link, bool by_dialer, std::string bytes);
  void close(LinkId link, bool by_dialer);
  void act(NodeIndex node, uint16_t lane);
  void route(Node& node, const Note& note);

  const uint16_t lanes_;
  const MeshOptions mesh_;
  Now now_{1'000'000, 1'800'000'000'000};
  std::map<uint32_t, SharedTopology> topologies_;  // By epoch.
  std::vector<std::unique_ptr<Node>> nodes_;
  std::deque<Connection> connections_{1};  // By LinkId.
  std::vector<Packet> in_flight_;
  std::vector<Packet> stuck_;               // At the cut.
  std::set<std::pair<LinkId, bool>> held_;  // Ends whose bytes must be passed in again.
  std::set<NodeIndex> apart_;
  NodeIndex refuses_lanes_ = kNoNode;
  std::vector<std::string> answers_{1};  // By request.
  uint64_t downs_ = 0;
};

}  // namespace dyno::simulator
