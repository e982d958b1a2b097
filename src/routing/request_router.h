// SPDX-License-Identifier: Apache-2.0
//
// Sends a command to the owners of its keys, or lets it run here. It goes in a group with others if
// it can (request_batcher.h). With several owners it runs under locks (cross_owner.h), or is split
// or gathered (scatter_gather.h).
//
// A pipeline continues meanwhile, except where order could show. A request for a key of a pending
// one waits, unless both go in one group, or only read without leaders. Blocking
// commands wait until nothing is pending. So do commands that may use keys which they do not name:
// scripts, and SORT with patterns. With leaders, a write also waits for earlier ones that its log
// does not order (ordered_writes.h), and a read that does not wait is speculative (stale_reads.h).
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "src/routing/blocking_pops.h"
#include "src/routing/ordered_writes.h"
#include "src/routing/requests/in_flight_requests.h"
#include "src/routing/requests/request_batcher.h"
#include "src/routing/scatter/scatter_gather.h"

namespace dyno {

// A client's command, and where its keys are.
struct KeyedCommand {
  const CommandSpec& spec;
  Args args;
  const std::vector<int>& indexes;  // Of its keys among `args`.
  std::string_view bytes;           // The request as it was sent, or empty.
  const KeyHash* hash;              // Of args[1], or null.
  bool is_for_leader = false;       // Its ReadPermit has just been refused.
};

// Network thread only.
class RequestRouter {
 public:
  RequestRouter(const RoutePlanner& planner, ClientReplies& replies, InFlightRequests& in_flight,
                RequestBatcher& batcher, BlockingPops& pops, ScatterGather& scatter_gather,
                CrossOwner* cross = nullptr, OrderedWrites* ordered = nullptr)
      : planner_(planner),
        replies_(replies),
        in_flight_(in_flight),
        batcher_(batcher),
        pops_(pops),
        scatter_gather_(scatter_gather),
        cross_(cross),
        ordered_(ordered) {}

  // REQUIRES: the command has keys.
  [[nodiscard]] Take take(Client& client, const KeyedCommand& command);
  // Both REQUIRE that all earlier requests of the client are answered.
  [[nodiscard]] Take take_sort(Client& client, const KeyedCommand& command);
  [[nodiscard]] Take take_keyless_script(Client& client, const KeyedCommand& command);

 private:
  // For a command that may use keys which it does not name: nothing else is pending meanwhile.
  [[nodiscard]] Take take_on_any_key(Client& client, const KeyedCommand& command);
  [[nodiscard]] Take take_on_named_keys(Client& client, const KeyedCommand& command,
                                        bool may_use_any = false);
  // These four find the command's tokens in tokens_.
  // False if the command may not go into the client's queue.
  [[nodiscard]] bool enqueue(Client& client, const KeyedCommand& command);
  // For a write that cannot follow the client's open write at once.
  [[nodiscard]] Take take_in_turn(Client& client, const KeyedCommand& command, Level level);
  [[nodiscard]] Take dispatch(Client& client, const KeyedCommand& command, bool may_use_any);
  // For a read that was just dispatched, while earlier requests are pending.
  void speculate(Client& client, const KeyedCommand& command, Take taken, int64_t now_us);
  [[nodiscard]] bool may_use_lease(const Client& client, const KeyedCommand& command) const;
  // True if the read is to run here, at a follower.
  [[nodiscard]] bool reads_under_lease(Client& client, Level level);
  // No one node can run the command, for the reason that `refusal` gives.
  [[nodiscard]] Take take_without_owner(Client& client, const KeyedCommand& command,
                                        std::span<const Token> tokens, Route route,
                                        std::string refusal);
  [[nodiscard]] bool uses_locks() const;
  [[nodiscard]] bool may_leave_owner(const Client& client, const KeyedCommand& command) const;
  // Whether a command whose keys have several owners does without locks.
  [[nodiscard]] bool stays_unlocked(const KeyedCommand& command, Route route) const;
  // Nothing else of the client runs meanwhile.
  [[nodiscard]] Take take_with_any_locks(Client& client, const KeyedCommand& command);
  [[nodiscard]] Take take_with_locks(Client& client, const KeyedCommand& command,
                                     std::span<const Token> tokens, Route route);
  // For both, `request` has the keys and the route.
  void complete(const Client& client, const KeyedCommand& command, RoutedRequest* request) const;
  void begin_alone(Client& client, const KeyedCommand& command, std::span<const Token> tokens,
                   RoutedRequest request);

  const RoutePlanner& planner_;
  ClientReplies& replies_;
  InFlightRequests& in_flight_;
  RequestBatcher& batcher_;
  BlockingPops& pops_;
  ScatterGather& scatter_gather_;
  CrossOwner* const cross_;       // May be null.
  OrderedWrites* const ordered_;  // Likewise.
  std::vector<Token> tokens_;     // Of the command that is being taken; keeps its capacity.
};

}  // namespace dyno
