// SPDX-License-Identifier: Apache-2.0
//
// Keeps a connection's writes in order, at the levels with a leader. Writes may be on their way
// together only if one log orders them: they are in one request, or have run here as the leader of
// one group. Any other write waits in its client's *queue* until all earlier requests are answered,
// and the client's further commands follow it there.
//
// A *run* is a sequence of commands for the same owners. A queue of few runs is sent run by run.
// One that goes back and forth between owners is applied as a transaction, which needs three round
// trips however long it is. A thread has one such transaction at a time, for the queues of all its
// clients, so that those do not wait for each other's locks. If it is refused, its queues go run by
// run after all, and so each command gets the reply that it would have had alone.
//
// Blocked clients are served only after a transaction. So it ends before a command that could take
// back what an earlier one has pushed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "src/routing/requests/in_flight_requests.h"

namespace dyno {

class CrossOwner;

// Network thread only.
class OrderedWrites {
 public:
  struct Parts {
    ClientHome& home;
    const CommandTable& commands;
    const RoutePlanner& planner;
    ClientReplies& replies;
    InFlightRequests& in_flight;
    const ClientWriters& writers;
    CrossOwner* cross;  // May be null.
  };
  explicit OrderedWrites(const Parts& parts) : parts_(parts) {}

  [[nodiscard]] bool has_queue(const Client& client) const {
    return !queues_.empty() && queues_.contains(client.id);
  }
  // A command that is slow or large would delay the other clients of a transaction.
  [[nodiscard]] bool may_queue(const Client& client, const CommandSpec& spec, Args args,
                               std::string_view bytes, std::span<const Token> tokens) const;
  // `tokens` are those of `indexes`. REQUIRES: may_queue().
  void add(Client& client, const CommandSpec& spec, Args args, std::string_view bytes,
           std::span<const int> indexes, std::span<const Token> tokens);

  // Some queue can go on.
  [[nodiscard]] bool has_ready() const;
  void begin_ready();
  [[nodiscard]] bool empty() const { return queues_.empty(); }

 private:
  struct Command {
    OwedReply owed;
    const CommandSpec* spec = nullptr;
    uint32_t companions = 0;  // See Coordinator; 0 if its keys have several owners.
    size_t keys = 0;
    size_t bytes = 0;
  };
  struct Queue {
    RoutedRequest request;  // Has the keys and the texts of all commands.
    std::vector<Command> commands;
    ReplyPlace before;   // Of the client's last write before them; may be null.
    size_t sent = 0;     // So many are on their way in a transaction.
    size_t refused = 0;  // So many were in one that was refused.
  };

  // By token: the command that may have given a key what clients wait for.
  using Pushes = std::map<Token, const CommandSpec*>;

  // How many of the first commands can join a transaction that has these, which get theirs.
  [[nodiscard]] size_t shareable(const Queue& queue, Pushes* pushes) const;
  [[nodiscard]] bool is_ready(uint64_t client, const Queue& queue) const;
  [[nodiscard]] bool needs_transaction(const Queue& queue) const;
  void begin_run(uint64_t client);
  // Of the first `counts` commands of these clients.
  void begin_transaction(const std::map<uint64_t, size_t>& counts);
  void end_transaction(const std::vector<uint64_t>& clients, const std::string& reply);
  // Takes the first commands out. The queue ends with its last.
  RoutedRequest take_front(uint64_t client, size_t count, std::vector<OwedReply>* owed);

  const Parts parts_;
  std::map<uint64_t, Queue> queues_;  // By client.
  uint64_t first_client_ = 0;         // Of the next transaction, so that all get their turn.
  size_t transactions_ = 0;
  int64_t began_us_ = 0;  // The last of them.
  // Of one client in a transaction. The size of their replies is known only afterwards.
  size_t reads_max_ = 8;
};

}  // namespace dyno
