// SPDX-License-Identifier: Apache-2.0
//
// Transactions of a ring. Commands are queued on the node where the client is connected. If this
// node owns all their keys, the transaction runs here; if another does, it is forwarded as a whole.
// Otherwise it runs under locks (cross_owner.h).
//
// WATCH of a key that another node owns stores the key's version there. EXEC sends it along, and
// the owner runs nothing if the key's version has changed.
//
// Unlike in Redis, a WATCH may fail for a moment, and some clients do not look at its reply. So
// the next EXEC is refused, unless that key has been watched again.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "engine/execution/executor.h"
#include "src/routing/requests/in_flight_requests.h"
#include "src/routing/requests/special_commands.h"

namespace dyno {

class CrossOwner;
class Replica;

// The queue and the watched keys are those of the client. Network thread only.
class TransactionRouter {
 public:
  TransactionRouter(const RingState& ring, Executor& executor, Replica& replica,
                    const SpecialCommands& specials, const RoutePlanner& planner,
                    ClientReplies& replies, InFlightRequests& in_flight,
                    CrossOwner* cross = nullptr)
      : ring_(ring),
        executor_(executor),
        replica_(replica),
        specials_(specials),
        planner_(planner),
        replies_(replies),
        in_flight_(in_flight),
        cross_(cross) {}

  // Both REQUIRE that all earlier requests of the client are answered.
  [[nodiscard]] Take take_watch(Client& client, Args args);
  [[nodiscard]] Take take_exec(Client& client, Args exec);
  // Ends its transaction, which does not run here.
  void leave_multi(Client& client);

 private:
  [[nodiscard]] bool is_wide(const QueuedCommand& queued) const {
    return specials_.is_wide(*queued.spec, queued.args);
  }
  // The database that a SELECT names, if this node has it.
  [[nodiscard]] std::optional<int> selected_db(const QueuedCommand& select) const;
  [[nodiscard]] bool selects_too_much(const QueuedCommand& queued) const;
  [[nodiscard]] bool has_lost_watches(const Client& client) const;
  [[nodiscard]] Take discard(Client& client, const std::string& why);
  [[nodiscard]] std::string exec_keys(Client& client, Args exec, RoutedRequest* request,
                                      int* db) const;
  [[nodiscard]] std::string why_only_here(const Client& client, const RoutedRequest& request) const;
  // False if the texts of its scripts make it too large.
  [[nodiscard]] bool append_transaction(const Client& client, Args exec, std::string* out) const;
  [[nodiscard]] bool pass_watches(const Client& client, RoutedRequest* request) const;
  [[nodiscard]] bool uses_locks() const;
  [[nodiscard]] bool may_leave_owner(const Client& client, const QueuedCommand& queued) const;
  // `db` is the database that it leaves selected.
  [[nodiscard]] Take take_with_locks(Client& client, Args exec, RoutedRequest request,
                                     std::span<const Token> tokens, int db);
  // Passes the reply on, and leaves the client in the database that its transaction has selected.
  [[nodiscard]] InFlightRequests::Then selecting(uint64_t client, ReplyPlace place, int db);

  const RingState& ring_;
  Executor& executor_;
  Replica& replica_;
  const SpecialCommands& specials_;
  const RoutePlanner& planner_;
  ClientReplies& replies_;
  InFlightRequests& in_flight_;
  CrossOwner* const cross_;  // May be null.
};

}  // namespace dyno
