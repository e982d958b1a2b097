// SPDX-License-Identifier: Apache-2.0
//
// Three replicas for tests that say which of them learns what, and when.
#pragma once

#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

#include "tests/support/replica_node.h"

namespace dyno {

// Nodes with one clock; what one writes waits in its `written` until it is told to another.
struct Trio {
  ReplicaNode a{1};
  ReplicaNode b{2};
  ReplicaNode c{3};

  void advance(int64_t ms) {
    for (ReplicaNode* node : {&a, &b, &c}) node->client.now_ms += ms;
  }
  // What `from` wrote since the last time, for later.
  static std::vector<std::string> take(ReplicaNode& from) {
    std::vector<std::string> frames;
    for (auto& written : from.written) frames.push_back(std::move(written.frame));
    from.written.clear();
    return frames;
  }
  // What came of the last of them.
  static MergeOutcome tell(ReplicaNode& to, const std::vector<std::string>& frames) {
    MergeOutcome last;
    for (const std::string& frame : frames) {
      last = to.receive(frame);
      CHECK(last.refused == "");
    }
    return last;
  }
  // Everybody learns what `from` wrote.
  void share(ReplicaNode& from) {
    const std::vector<std::string> frames = take(from);
    for (ReplicaNode* node : {&a, &b, &c}) {
      if (node != &from) tell(*node, frames);
    }
  }
  // All show the same, and their digests say so.
  void check_equal() {
    const std::string shown = a.describe();
    for (ReplicaNode* node : {&a, &b, &c}) {
      CHECK(node->describe() == shown);
      CHECK(node->digest() == a.digest());
      CHECK(node->damaged_slot() == -1);
    }
  }
};

}  // namespace dyno
