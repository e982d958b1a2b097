// SPDX-License-Identifier: Apache-2.0
//
// Groups requests that go to the same nodes. Requests of a turn's clients on single keys with the
// same owners everywhere become one request on several keys. It is forwarded and
// answered once; these steps cost several times as much as the commands themselves. Clients
// notice the grouping only when the request fails: all of them get the error. If one of them needs
// the keys of a slow command, the leader hands the group back (moved_requests.h).
//
// The commands of a group run in their order. So a write may follow its client's earlier write of
// the same key or hash tag in one group, instead of waiting for its reply.
//
// A chain of one client's requests (pending_replies.h) has groups of its own, if its reads and
// writes have the same level, or need no quorum. These take reads and writes alike, and also
// scripts, several keys and larger requests. Reads that ask other data centers go only in the
// groups of chains.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "src/routing/requests/in_flight_requests.h"

namespace dyno {

// Network thread only.
class RequestBatcher {
 public:
  // A request that may go in a group.
  struct Member {
    uint32_t companions = 0;  // See Coordinator; 0: it goes alone.
    uint64_t chain = 0;       // As in Group.
    bool write = false;
    Level level = Level::kDcOne;
    const CommandSpec* spec = nullptr;
    Args args;
    std::span<const int> indexes;   // Of its keys,
    std::span<const Token> tokens;  // and their tokens.
    std::string_view bytes;
    bool may_use_lease = false;  // See Request.
    bool follows_write = false;
  };

  RequestBatcher(const Lane& lane, const RoutePlanner& planner, ClientReplies& replies,
                 InFlightRequests& in_flight)
      : lane_(lane), planner_(planner), replies_(replies), in_flight_(in_flight) {}

  [[nodiscard]] static bool is_quick(const CommandSpec& spec) {
    return (spec.flags & kFast) != 0 || spec.complexity.starts_with("O(1)");
  }

  // Sets the member's `companions` and `chain`, if it may go in a group.
  void find_companions(const Client& client, Member* member) const;
  // kInGroup: all pending requests that it meets are in a group that has room for it after them.
  // One that `follows_write` meets the client's open write too.
  [[nodiscard]] PendingReplies::Meeting meeting_of(const Client& client, const Member& member);
  // `follows`: meeting_of() has just said kInGroup. REQUIRES: the member has companions.
  void join(Client& client, const Member& member, bool follows);
  // Starts all groups.
  void begin_groups();

 private:
  // Several clients' requests that go as one.
  struct Group {
    uint64_t number = 0;
    uint32_t companions = 0;  // See Coordinator.
    uint64_t chain = 0;       // The one client whose requests it takes; 0: it takes those of all.
    RoutedRequest request;
    std::vector<OwedReply> owed;
  };

  // The group that has not started yet and that such a request belongs to, or null.
  [[nodiscard]] Group* open_group(const Client& client, const Member& member);
  void begin_group(Group& group);

  const Lane& lane_;
  const RoutePlanner& planner_;
  ClientReplies& replies_;
  InFlightRequests& in_flight_;
  std::vector<Group> groups_;  // Not yet started.
  uint64_t groups_made_ = 0;
};

}  // namespace dyno
