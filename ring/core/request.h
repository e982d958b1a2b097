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

#include "protocol/request_messages.h"
#include "protocol/token.h"
#include "ring/core/topology.h"

namespace dyno {

// A client that has only finished sending looks like one that has gone, and an element that is
// popped for that one is lost. So its blocking pops take what is there only for so long.
inline constexpr int64_t kLastPopsUs = 250'000;

// What each one means is in ring/coordinator/level_rules.h. The numbers are part of the protocol.
enum class Level : uint8_t {
  kDcOne = 0,
  kDcQuorum = 1,
  kDcSafeQuorum = 2,
  kDcEachSafeQuorum = 3,
  kDcPrimary = 4,
  kDcPair = 5,  // Has no name: it is the default where a data center has two racks.
};
inline constexpr size_t kLevelCount = 5;  // Of those with a name.
[[nodiscard]] constexpr bool is_level(uint8_t number) {
  return number <= static_cast<uint8_t>(Level::kDcPair);
}
// The level that it is shown as.
[[nodiscard]] constexpr Level named(Level level) {
  return level == Level::kDcPair ? Level::kDcQuorum : level;
}
[[nodiscard]] std::string_view level_name(Level level);  // "DC_ONE"
// Ignores case.
[[nodiscard]] std::optional<Level> parse_level(std::string_view name);
[[nodiscard]] constexpr Level stronger(Level a, Level b) {
  constexpr int kStrengths[] = {0, 3, 4, 5, 1, 2};
  return kStrengths[static_cast<size_t>(a)] < kStrengths[static_cast<size_t>(b)] ? b : a;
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
  // It was on its way for longer than kLastPopsUs, and so does not run if it is withdrawn.
  bool has_come_late = false;
  // A read that asks for the reply of the blocking pop which had `request_id`: see
  // WriteRetries::recall().
  bool is_recall = false;
  // It asks `only_node` about itself, which answers even while it leaves or is on standby.
  bool is_inquiry = false;
  // It is for a transaction to which `only_node` has granted locks, and likewise runs there until
  // that node ends.
  bool is_under_locks = false;
  // A read that goes to the owner in this rack first, which may have a read lease.
  bool may_use_lease = false;
  Level level = Level::kDcOne;
  uint8_t hops = 0;               // How often it was forwarded so far.
  NodeIndex only_node = kNoNode;  // The only node that may run it; kNoNode: any owner may.
  int64_t deadline_us = 0;
  std::vector<RequestKey> keys;  // At least one.
  std::string context;           // What the command needs to know of its session.
  std::string command;
  RequestId request_id = {};     // The coordinator gives it one.
  uint32_t client_requests = 1;  // How many it stands for in CoordinatorCounts. Not sent.

  [[nodiscard]] bool can_be_recalled() const { return is_withdrawable && request_id.number != 0; }
  // A write for one node only is a flush. Its key merely leads there.
  [[nodiscard]] bool is_flush() const { return write && only_node != kNoNode && !is_under_locks; }
};

// Part of the protocol: the node that gets it waits a moment, and routes the request again. A
// client's request is answered with it if its keys no longer belong together, or it asks for locks.
inline constexpr std::string_view kMovedError = "-TRYAGAIN the keys are moving to another node\r\n";

}  // namespace dyno
