// SPDX-License-Identifier: Apache-2.0
#include "src/server/access_rules.h"

#include "engine/execution/command_names.h"
#include "protocol/number.h"
#include "src/acl/absent_commands.h"
#include "src/config/peer_secrets.h"

namespace dyno {

std::optional<std::string> rename_commands(const Config& config, const CommandTable& commands) {
  for (const std::string& item : split_config_list(config.client.rename_commands.get())) {
    const std::string from = item.substr(0, item.find('='));
    if (is_absent_command(to_lower(from))) continue;
    if (const auto why = command_names.rename(commands, from, item.substr(from.size() + 1))) {
      return "client.rename_commands (rename-command): " + *why;
    }
  }
  return std::nullopt;
}

void guard_peer_port(Config& config, ConfigTable& table, Acl& acl,
                     const std::function<bool()>& is_of_ring) {
  const auto judge = [&config, is_of_ring](bool has_password) {
    return is_of_ring() ? judge_peer_port(config.peer, config.peer.listen.get(), has_password)
                        : std::nullopt;
  };
  for (const char* name : {"peer.secret", "peer.secret_file", "peer.previous_secret"}) {
    table.on_change(name, [&config, &acl, judge] {
      const std::optional<std::string> error = read_peer_secret(config.peer);
      return error ? error : judge(acl.requires_password());
    });
  }
  table.on_change("client.requirepass",
                  [&config, judge] { return judge(!config.client.requirepass.empty()); });
  acl.guard_password([judge] { return judge(/*has_password=*/true); });
}

}  // namespace dyno
