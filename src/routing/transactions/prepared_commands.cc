// SPDX-License-Identifier: Apache-2.0
#include "src/routing/transactions/prepared_commands.h"

#include <algorithm>
#include <utility>

#include "src/peers/serving/request_text.h"
#include "src/routing/requests/merged_replies.h"
#include "src/routing/scatter/scatter_gather.h"
#include "src/routing/scatter/split_command.h"

namespace dyno {

PreparedCommands::PreparedCommands(const std::vector<QueuedCommand>& commands, bool is_multi,
                                   const RoutePlanner& planner)
    : is_multi_(is_multi) {
  for (const QueuedCommand& queued : commands) {
    Command& command = commands_.emplace_back(Command{&queued, {}, {}, false});
    if (lacks_last_value(*queued.spec, queued.args) ||
        !CommandTable::key_indexes(*queued.spec, queued.args, &command.indexes)) {
      command.indexes.clear();
    }
    for (const int at : command.indexes) {
      command.tokens.push_back(planner.token_of(queued.args[static_cast<size_t>(at)]));
    }
    command.may_split = !command.tokens.empty() && ScatterGather::may_scatter(*queued.spec);
  }
}

bool PreparedCommands::fit(const NodeOf& node_of) const {
  return std::ranges::all_of(commands_, [&](const Command& command) {
    return command.may_split || std::ranges::adjacent_find(command.tokens, std::not_equal_to(),
                                                           node_of) == command.tokens.end();
  });
}

std::optional<std::vector<uint32_t>> PreparedCommands::keys_at(const Command& command,
                                                               const Transaction& transaction,
                                                               NodeIndex node) {
  std::vector<uint32_t> keys;
  for (uint32_t i = 0; i < command.tokens.size(); ++i) {
    if (transaction.node_of(command.tokens[i]) == node) keys.push_back(i);
  }
  const bool gets_keyless =
      node == transaction.parts().front().node || command.queued->spec->name == "SELECT";
  if (command.tokens.empty() ? !gets_keyless : keys.empty()) return std::nullopt;
  return keys;
}

std::string PreparedCommands::share_of(const Transaction& transaction, NodeIndex node) const {
  std::string share;
  SentScripts sent;
  for (const Command& command : commands_) {
    const auto keys = keys_at(command, transaction, node);
    if (!keys) continue;
    const QueuedCommand& queued = *command.queued;
    if (command.may_split) {
      append_request(&share, part_of_command(*queued.spec, queued.args, command.indexes, *keys));
    } else {
      // With a wrong number of keys, EVAL fails before it learns its script.
      append_for_others(&share, queued.args, command.tokens.empty() ? nullptr : &sent);
    }
  }
  return is_multi_ ? as_transaction(share) : share;
}

std::vector<std::string> PreparedCommands::replies(const Transaction& transaction) const {
  const std::vector<Transaction::Part>& parts = transaction.parts();
  std::vector<std::vector<std::string>> given;  // By part, from the last to the first.
  for (const Transaction::Part& part : parts) {
    std::ranges::reverse(
        given.emplace_back(is_multi_ ? replies_of_exec(part.reply) : std::vector{part.reply}));
  }
  std::vector<std::string> all;
  for (const Command& command : commands_) {
    KeyGroups groups;
    std::vector<std::string> pieces;
    for (size_t i = 0; i < parts.size(); ++i) {
      auto keys = keys_at(command, transaction, parts[i].node);
      if (!keys) continue;
      groups.push_back(std::move(*keys));
      if (given[i].empty()) given[i].emplace_back(kNotUnderstood);
      pieces.push_back(std::move(given[i].back()));
      given[i].pop_back();
    }
    const bool is_split = command.may_split && pieces.size() > 1;
    all.push_back(is_split ? reply_of_parts(command.queued->spec->name, groups, pieces)
                           : std::move(pieces.front()));
  }
  return all;
}

}  // namespace dyno
