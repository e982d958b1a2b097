// SPDX-License-Identifier: Apache-2.0
//
// A client's request as the ring sees it: its keys and its consistency level. The command itself is
// opaque bytes that the ring only carries.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/token.h"
#include "ring/core/topology.h"

namespace dyno {

// A client that has only finished sending looks like one that has gone, and an element that is
// popped for that one is lost. So its blocking pops take what is there only for so long.
inline constexpr int64_t kLastPopsUs = 250'000;

// How many racks must confirm before a read is answered, or after a write has run. If a data center
// has one rack, that rack is its quorum.
enum class Level : uint8_t {
  kDcOne = 0,             // One replica.
  kDcQuorum = 1,          // A majority of the racks of this data center.
  kDcSafeQuorum = 2,      // Likewise; none knew a later write, and all hold what a read shows.
  kDcEachSafeQuorum = 3,  // The same in every data center.
  kDcPrimary = 4,         // One replica, the same for all clients of the data center.
};
inline constexpr size_t kLevelCount = 5;
[[nodiscard]] std::string_view level_name(Level level);  // "DC_ONE"
// Ignores case.
[[nodiscard]] std::optional<Level> parse_level(std::string_view name);
[[nodiscard]] constexpr bool is_safe(Level level) {
  return level == Level::kDcSafeQuorum || level == Level::kDcEachSafeQuorum;
}
// Whether no other rack has to confirm anything, however many there are.
[[nodiscard]] constexpr bool needs_one_replica(Level level) {
  return level == Level::kDcOne || level == Level::kDcPrimary;
}
// The numbers of levels are those of the protocol, and not their order.
[[nodiscard]] constexpr Level stronger(Level a, Level b) {
  if (needs_one_replica(a) != needs_one_replica(b)) return needs_one_replica(a) ? b : a;
  return a < b ? b : a;
}

struct RequestKey {
  DatabaseIndex db = 0;
  std::string name;
  Token token = 0;

  auto operator<=>(const RequestKey&) const = default;
};

// Drops the keys that were named before, and keeps the order of the others.
void name_once(std::vector<RequestKey>* keys);

struct Request {
  // It must run once at most.
  [[nodiscard]] bool runs_once() const { return write && !repeatable; }

  uint64_t id = 0;  // Chosen by the caller; unique among the lane's unanswered requests.
  bool write = false;
  // Running it twice has the same effect as running it once, so another node may try it even when
  // its outcome is unknown. Reads always count as repeatable.
  bool repeatable = false;
  // It takes something for a client that may go meanwhile: see Coordinator::withdraw().
  bool is_withdrawable = false;
  // It asks `only_node` about itself, which answers even while it leaves or is on standby.
  bool is_inquiry = false;
  // It is for a transaction to which `only_node` has granted locks, and likewise runs there until
  // that node ends.
  bool is_under_locks = false;
  Level level = Level::kDcOne;
  uint8_t hops = 0;               // How often it was forwarded so far.
  NodeIndex only_node = kNoNode;  // The only node that may run it; kNoNode: any owner may.
  int64_t deadline_us = 0;
  std::vector<RequestKey> keys;  // At least one.
  std::string context;           // What the command needs to know of its session.
  std::string command;

  // A write for one node only is a flush. Its key merely leads there, so it needs neither a lease
  // nor a reservation for that key.
  [[nodiscard]] bool is_flush() const { return write && only_node != kNoNode && !is_under_locks; }
};

// Part of the protocol: the node that gets it waits a moment, and routes the request again. A
// client's request is answered with it if its keys no longer belong together, or it asks for locks.
inline constexpr std::string_view kMovedError = "-TRYAGAIN the keys are moving to another node\r\n";

}  // namespace dyno
