// SPDX-License-Identifier: Apache-2.0
//
// Extensions of log_messages.h, by which nodes remember how far each other's disks have got
// (ring/consensus/raft/rollback_guard.h).
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

namespace dyno {

// Extension of a kLeads, and of a kLogStatus with the id 0, which answers one: the latest position
// of the receiver that the sender has heard of.
inline constexpr uint8_t kRememberedTag = 128;
struct StartPosition {
  uint64_t number = 0;  // Of a start of the node; later ones have larger numbers. 0: none.
  uint64_t id = 0;      // Random, since a node that has gone back may use a number again.
  uint64_t step = 0;    // Grows with the node's logs, from that start on.

  void visit(auto& codec) { codec(number, id, step); }
  friend bool operator==(const StartPosition&, const StartPosition&) = default;
};

// Extension of a kLeads: what the sender's disk has.
inline constexpr uint8_t kStartsTag = 129;
struct StartList {
  uint64_t since = 0;                 // Starts with smaller numbers no longer matter.
  std::vector<StartPosition> starts;  // Where each has ended, or is now. The oldest first.

  void visit(auto& codec) { codec(since, starts); }
};

// A body whose own struct passes over extensions.
template <class Body>
struct WithExtensions {
  Body body;
  std::string_view extensions;  // See append_extension().

  void visit(auto& codec) {
    codec(body);
    codec.rest(extensions);
  }
};

}  // namespace dyno
