// SPDX-License-Identifier: Apache-2.0
//
// What the parts of a lane need, without a lane. Nodes 0 and 1 are racks of one datacenter, and
// node 2 is another. All are up.
#pragma once

#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "tests/support/sent_messages.h"
#include "tests/support/small_ring.h"

namespace dyno {

struct LaneParts : SentMessages {
  explicit LaneParts(NodeIndex self = 0, const LaneOptions& given = {})
      : identity{"ring", 0, self, 1, 1}, options(given) {
    seen->nodes.resize(topology.nodes().size(), {.state = NodeState::kNormal});
  }

  static Topology three_nodes() {
    Topology made;
    REQUIRE(Topology::make(SmallRing::pair_and_far(), &made).empty());
    return made;
  }
  template <class Body>
  static std::string body_of(Body body) {
    std::string bytes;
    write_message(MessageKind{}, 0, body, &bytes);
    return bytes.substr(kMessageHeadBytes);
  }
  [[nodiscard]] Message hello() const {
    std::string bytes;
    handshake.write_hello(/*is_ahead=*/false, &bytes);
    return take_one(bytes, MessageKind::kHello);
  }
  void publish(const std::string& bytes) {
    streams.publish(std::make_shared<const Frame>(Frame{256, {1}, bytes}), nullptr);
  }
  template <class Kind>
  [[nodiscard]] std::vector<Kind> notes() const {
    std::vector<Kind> found;
    for (const Note& note : outbox.notes) {
      if (const auto* each = std::get_if<Kind>(&note)) found.push_back(*each);
    }
    return found;
  }

  Topology topology = three_nodes();
  std::shared_ptr<View> seen = std::make_shared<View>();
  SharedView view = seen;
  Identity identity;
  LaneOptions options;
  Outbox outbox;
  const LaneContext context{topology, view, identity, options, 0, outbox};
  Now now;
  RegisterStore store{1};
  SharedLogs logs{1, false};
  Streams streams{topology, identity.self, options.stream, nullptr};
  Coordinator coordinator{topology, identity.self, 0,     options.coordinator, store, store, logs,
                          streams,  nullptr,       outbox};
  Handshake handshake{context, store};
};

struct LinkEvents : OwnLinks::Listener {
  void link_lost(Now, NodeIndex node) override { add("lost", node); }
  void link_promised(Now, NodeIndex node) override { add("promised", node); }
  void promise_broken(Now, NodeIndex node) override { add("broken", node); }
  void peer_silent(Now, NodeIndex node) override { add("silent", node); }
  void peer_mute(Now, NodeIndex node) override { add("mute", node); }
  [[nodiscard]] bool is_hurried() const override { return false; }
  void add(const std::string& event, NodeIndex node) { text += event + std::to_string(node) + " "; }

  std::string text;
};

}  // namespace dyno
