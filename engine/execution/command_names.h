// SPDX-License-Identifier: Apache-2.0
//
// The names by which clients and scripts call commands, where rename-command has changed them. The
// table of commands, ACL rules, other nodes and the process' own requests keep the true names.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "engine/execution/command.h"

namespace dyno {

// Filled before the first thread starts, constant afterwards.
class CommandNames {
 public:
  // An empty `to` switches the command off. Returns why that cannot be done.
  [[nodiscard]] std::optional<std::string> rename(const CommandTable& table, std::string_view from,
                                                  std::string_view to);

  [[nodiscard]] bool has_changes() const { return !changes_.empty(); }
  // `called` itself if it has not changed; nothing if it is not a command's name any more.
  [[nodiscard]] std::optional<std::string_view> true_name(std::string_view called) const;
  // The reverse; `name` itself if it has not changed, or is switched off.
  [[nodiscard]] std::string called_name(std::string_view name) const;
  // Whether the command, or the container of the subcommand, still has its name.
  [[nodiscard]] bool is_listed(const CommandSpec& spec) const;

 private:
  // By the called name, in upper case: the true one, or empty.
  std::map<std::string, std::string> changes_;
};

// Of the process.
inline CommandNames command_names;

// The error for a request whose first word names no command.
[[nodiscard]] std::string unknown_command(Args args);

}  // namespace dyno
