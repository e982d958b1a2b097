// SPDX-License-Identifier: Apache-2.0
//
// The parts of the coordinator of node 0, in three racks of one node each, without a coordinator
// and without the other nodes: the test plays both. All nodes are up and linked as it begins.
#pragma once

#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "ring/coordinator/coordinator.h"
#include "tests/support/model_log_disk.h"
#include "tests/support/small_ring.h"

namespace dyno {

struct CoordinatorParts {
  using Phase = Operation::Phase;
  struct Message {
    MessageKind kind{};
    uint64_t id = 0;
    std::string body;

    // Points into `body`.
    template <class Body>
    [[nodiscard]] Body as() const {
      Body read;
      REQUIRE(read_body(body, &read));
      return read;
    }
  };

  static constexpr int64_t kTimeoutUs = 1000 * kMicrosPerMs;
  static constexpr LinkId kLink = 7;

  explicit CoordinatorParts(const CoordinatorOptions& given = {}) : options(given) {
    view.nodes.resize(3);
    for (NodeIndex node = 0; node < 3; ++node) set_state(node, NodeState::kNormal);
    replicas.link_up(now, 1, 1);
    replicas.link_up(now, 2, 1);
    now.mono_us += Leases::kPromisedUs;
  }

  static Topology three_racks() {
    const std::vector<NodeSpec> specs{
        {"dc", "r0", {0}, "h", 1}, {"dc", "r1", {0}, "h", 2}, {"dc", "r2", {0}, "h", 3}};
    Topology made;
    REQUIRE(Topology::make(specs, &made).empty());
    return made;
  }
  static RequestKey key(const std::string& name) { return {0, name, token_of(name, 0)}; }
  // Takes the messages out of the bytes for a link.
  static std::vector<Message> take(std::string& bytes) {
    std::vector<Message> messages;
    PeerDecoder decoder;
    std::string_view rest = bytes;
    for (PeerMessage each; decoder.next(&rest, &each) == PeerDecoder::Result::kMessage;) {
      messages.push_back({each.kind, each.id, std::string(each.body)});
    }
    bytes.clear();
    return messages;
  }
  static Message take_one(std::string& bytes, MessageKind kind) {
    const std::vector<Message> messages = take(bytes);
    REQUIRE(messages.size() == 1);
    REQUIRE(messages.front().kind == kind);
    return messages.front();
  }

  void set_state(NodeIndex node, NodeState state) {
    view.nodes[node].state = state;
    replicas.set_view(std::make_shared<View>(view));
  }
  [[nodiscard]] std::string key_with_origin(NodeIndex node) const {
    std::string name = "k";
    while (replicas.origin(token_of(name, 0)) != node) name += "k";
    return name;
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
  void run(Operation& op) {
    op.enter(Phase::kRunning);
    std::vector<Frame> frames;
    op.reply = store.run(op.request.command, &frames);
    for (Frame& frame : frames) op.frames.push_back(std::make_shared<Frame>(std::move(frame)));
  }
  // A quorum write whose frames are yet to be sent.
  Operation& written(const std::string& command, Level level = Level::kDcQuorum) {
    Operation& op = add(command, level);
    run(op);
    op.enter(Phase::kAcking);
    return op;
  }

  Now now{1'000'000, 1'800'000'000'000};
  const CoordinatorOptions options;
  const Topology topology = three_racks();
  View view;
  RegisterStore store{1};
  ModelLogDisk log;
  Leases leases{topology, 0, now.mono_us};
  WriteBoard board{1};
  Streams streams{topology, 0, StreamLimits{}, nullptr};
  Outbox outbox;
  CoordinatorCounts counts;
  ReplicaSelector replicas{topology, 0, options, streams};
  OperationTable operations{options};
  ReplySender replies{operations, &log, outbox};
  WriteArbiter arbiter{replicas, store, leases, outbox, counts};
  AckTracker acks{replicas, operations, store, streams};
  DependencyTracker dependencies{0, replicas, operations, store, board, streams, outbox, counts};
  ReadRepair repair{options.slow_state_bytes, replicas, operations, store, outbox, counts};
  uint64_t last_request = 0;
};

}  // namespace dyno
