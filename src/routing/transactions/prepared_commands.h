// SPDX-License-Identifier: Apache-2.0
//
// A transaction whose commands each have one owner, or can be split (split_command.h): every owner
// gets its share at once, as a transaction of its own. Commands without keys go to the first owner,
// and SELECT to all.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "engine/execution/command.h"
#include "ring/transactions/transaction.h"
#include "src/routing/requests/route_planner.h"

namespace dyno {

class PreparedCommands {
 public:
  using NodeOf = std::function<NodeIndex(Token)>;

  // The commands must outlive this. Unless `is_multi`, there is one, which can be split.
  PreparedCommands(const std::vector<QueuedCommand>& commands, bool is_multi,
                   const RoutePlanner& planner);

  // Whether each command that cannot be split has one owner.
  [[nodiscard]] bool fit(const NodeOf& node_of) const;
  // From MULTI to EXEC, or the part of the one command.
  [[nodiscard]] std::string share_of(const Transaction& transaction, NodeIndex node) const;
  // One for each command, from the replies of the transaction's parts, none of which is an error.
  [[nodiscard]] std::vector<std::string> replies(const Transaction& transaction) const;

 private:
  struct Command {
    const QueuedCommand* queued = nullptr;
    std::vector<int> indexes;
    std::vector<Token> tokens;
    bool may_split = false;
  };

  // The numbers of its keys that the node has; nothing if the node gets no part of the command.
  [[nodiscard]] static std::optional<std::vector<uint32_t>> keys_at(const Command& command,
                                                                    const Transaction& transaction,
                                                                    NodeIndex node);

  const bool is_multi_;
  std::vector<Command> commands_;
};

}  // namespace dyno
