// SPDX-License-Identifier: Apache-2.0
//
// The parts of the coordinator of node 0, in a ring of three nodes, without a coordinator and
// without the other nodes: the test plays both. All nodes are up and linked as it begins.
#pragma once

#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "ring/coordinator/coordinator.h"
#include "tests/support/model_log_disk.h"
#include "tests/support/sent_messages.h"
#include "tests/support/small_ring.h"

namespace dyno {

struct CoordinatorParts : SentMessages {
  using Phase = Operation::Phase;

  static constexpr int64_t kTimeoutUs = 1000 * kMicrosPerMs;
  static constexpr LinkId kLink = 7;

  explicit CoordinatorParts(const CoordinatorOptions& given = {},
                            const std::vector<NodeSpec>& specs = three_racks())
      : options(given), topology(topology_of(specs)) {
    view.nodes.resize(3);
    for (NodeIndex node = 0; node < 3; ++node) set_state(node, NodeState::kNormal);
    replicas.link_up(now, 1, 1);
    replicas.link_up(now, 2, 1);
  }

  static std::vector<NodeSpec> three_racks() {
    return {{"dc", "r0", {0}, "h", 1}, {"dc", "r1", {0}, "h", 2}, {"dc", "r2", {0}, "h", 3}};
  }
  static Topology topology_of(const std::vector<NodeSpec>& specs) {
    Topology made;
    REQUIRE(Topology::make(specs, &made).empty());
    return made;
  }
  static RequestKey key(const std::string& name) { return {0, name, token_of(name, 0)}; }

  void set_state(NodeIndex node, NodeState state) {
    view.nodes[node].state = state;
    replicas.set_view(std::make_shared<View>(view));
  }
  // Of the first group.
  void set_leader(const Leaders::OfGroup& of) {
    Leaders leaders{std::make_shared<const Groups>(topology), {of}};
    leaders.by_group.resize(leaders.groups->all().size());
    leaders.serving = leaders.ending = std::make_shared<const LeaderStates>();
    view.leaders = std::make_shared<const Leaders>(std::move(leaders));
    replicas.set_view(std::make_shared<View>(view));
  }
  // Commands are those of RegisterStore.
  Request request(const std::string& command, Level level = Level::kDcQuorum) {
    Request made;
    made.id = ++last_request;
    made.write = !command.ends_with('?');
    made.level = level;
    made.deadline_us = now.mono_us + kTimeoutUs;
    made.keys.push_back(key(command.substr(0, command.find_first_of("=?"))));
    made.command = command;
    return made;
  }
  Operation& add(Request made) {
    const Requester client{.id = made.id};
    return operations.add(now, std::move(made), client);
  }
  Operation& add(const std::string& command, Level level = Level::kDcQuorum) {
    return add(request(command, level));
  }
  // A write whose frames are yet to be sent.
  Operation& written(const std::string& command, Level level) {
    Operation& op = add(command, level);
    op.enter(Phase::kRunning);
    std::vector<Frame> frames;
    op.reply = store.run(op.request.command, &frames);
    for (Frame& frame : frames) op.frames.push_back(std::make_shared<Frame>(std::move(frame)));
    op.enter(Phase::kCommitting);
    return op;
  }

  Now now{1'000'000, 1'800'000'000'000};
  const CoordinatorOptions options;
  const Topology topology;
  View view;
  RegisterStore store{1};
  ModelLogDisk log;
  Streams streams{topology, 0, StreamLimits{}, nullptr};
  Outbox outbox;
  CoordinatorCounts counts;
  ReplicaSelector replicas{topology, 0, options, streams};
  OperationTable operations{options};
  ReplySender replies{operations, &log, outbox};
  uint64_t last_request = 0;
};

}  // namespace dyno
