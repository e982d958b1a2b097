// SPDX-License-Identifier: Apache-2.0
//
// CONFIG: the configuration table as clients see it, and the reset of INFO's counters.

#include "src/commands/config_commands.h"

#include "engine/base/error_counts.h"
#include "engine/base/stats.h"
#include "engine/search/schema/search_module.h"
#include "engine/search/schema/settings.h"
#include "protocol/glob.h"
#include "src/acl/acl.h"
#include "src/acl/user_files.h"
#include "src/clients/client_log.h"
#include "src/commands/families.h"
#include "src/config/config.h"
#include "src/network/network_threads.h"
#include "src/stats/command_stats.h"
#include "src/stats/log.h"
#include "src/stats/recent_rates.h"

namespace dyno {
namespace {

// Users who may read settings, as for monitoring, would get around their rules with these.
constexpr std::string_view kWriteOnlySettings[] = {"peer.secret", "peer.previous_secret",
                                                   "client.rename_commands"};

void config_get(Context& c) {
  const ConfigTable& table = parts_of<ConfigFamily>(c).config_table;
  std::vector<ConfigTable::Pair> found = table.get(c.args.subspan(2));
  std::erase_if(found, [&](const ConfigTable::Pair& pair) {
    return std::ranges::count(kWriteOnlySettings, table.name_in_file(pair.first)) != 0;
  });
  c.reply.map(found.size());
  for (const auto& [name, value] : found) {
    c.reply.bulk(name);
    c.reply.bulk(value);
  }
}

bool is_protected_setting(const Config& config, std::string_view name) {
  if (name == "backup.path" || name.starts_with("backup.s3_")) return config.backup.is_protected;
  return name == "rdb.filename" || name == "storage.path";
}

// The reason why the client may not change the setting; empty if it may.
std::string protection_of(Context& c, std::string_view name) {
  const auto& parts = parts_of<ConfigFamily>(c);
  if (!is_protected_setting(parts.config, parts.config_table.name_in_file(name)) ||
      has_access(c, parts.config.client.enable_protected_configs)) {
    return "";
  }
  return "(possibly related to argument '" + std::string(name) + "') - can't set protected config";
}

// Other nodes must not get the bucket without its encryption key.
std::string unshared_backup_setting(const ConfigTable& table,
                                    std::span<const ConfigTable::Pair> pairs) {
  const auto shares_path = [&](const ConfigTable::Pair& pair) {
    return table.name_in_file(pair.first) == "backup.path" && table.is_shared(pair.first);
  };
  if (std::ranges::none_of(pairs, shares_path)) return "";
  for (const auto& [name, value] : pairs) {
    if (table.name_in_file(name).starts_with("backup.") && !table.is_shared(name)) return name;
  }
  return "";
}

void config_set(Context& c) {
  if (c.args.size() % 2 != 0) return c.error(errors::kSyntax);
  std::vector<ConfigTable::Pair> pairs;
  for (size_t i = 2; i < c.args.size(); i += 2) pairs.emplace_back(c.args[i], c.args[i + 1]);
  const auto& parts = parts_of<ConfigFamily>(c);
  for (const auto& [name, value] : pairs) {
    if (const std::string why = protection_of(c, name); !why.empty())
      return c.error("ERR CONFIG SET failed " + why);
  }
  if (const std::string name = unshared_backup_setting(parts.config_table, pairs); !name.empty()) {
    return c.error("ERR CONFIG SET failed (possibly related to argument '" + name +
                   "') - this node's own configuration has it, so other nodes would not get it. "
                   "Leave it out if all nodes have it, or else use another node");
  }
  set_config(c, parts.config_table, parts.log, pairs);
}

void config_unset(Context& c) {
  const auto& parts = parts_of<ConfigFamily>(c);
  for (const std::string_view name : c.args.subspan(2)) {
    if (const std::string why = protection_of(c, name); !why.empty())
      return c.error("ERR CONFIG UNSET failed " + why);
  }
  if (const std::optional<std::string> error = parts.config_table.unset(c.args.subspan(2))) {
    return c.error("ERR " + *error);
  }
  for (const std::string_view name : c.args.subspan(2)) {
    parts.log.write(LogLevel::kNotice, "configuration unset",
                    {{"client", client_of(c).facts.address}, {"name", std::string(name)}});
  }
  c.reply.ok();
}

void search_config_get(Context& c) {
  const ConfigTable& table = parts_of<ConfigFamily>(c).config_table;
  std::vector<std::pair<std::string_view, std::string>> found;
  for (const auto& [name, setting] : search::kModuleOptions) {
    if (!glob_match(c.args[2], name, /*ignore_case=*/true)) continue;
    found.emplace_back(name, table.get({&setting, 1}).at(0).second);
  }
  const bool is_map = c.reply.version() == 3;
  is_map ? c.reply.map(found.size()) : c.reply.array(found.size());
  for (const auto& [name, value] : found) {
    if (!is_map) c.reply.array(2);
    c.reply.bulk(name);
    c.reply.bulk(value);
  }
}

void search_config_set(Context& c) {
  const ConfigTable::Pair pair(search::setting_of_option(c.args[2]), c.args[3]);
  if (pair.first.empty()) return c.error("ERR Invalid option; FT.CONFIG GET * lists them");
  const auto& parts = parts_of<ConfigFamily>(c);
  set_config(c, parts.config_table, parts.log, {&pair, 1});
}

void config_rewrite(Context& c) {
  const auto& parts = parts_of<ConfigFamily>(c);
  if (const std::optional<std::string> error = rewrite_with_users(parts.config_table, parts.acl)) {
    return c.error("ERR " + *error);
  }
  parts.log.write(LogLevel::kNotice, "configuration file rewritten",
                  {{"client", client_of(c).facts.address}});
  c.reply.ok();
}

void config_resetstat(Context& c) {
  const auto& parts = parts_of<ConfigFamily>(c);
  parts.rates.clear();
  parts.stats.reset();
  reset_error_counts();
  for (const auto& thread : parts.threads.all()) thread->reset_counts();
  for_each_stats(
      [](ThreadStats& s, void*) {
        s.commands.reset();
        s.keyspace_hits.reset();
        s.keyspace_misses.reset();
        s.expired_keys.reset();
        s.expired_fields.reset();
        s.expired_members.reset();
        s.evicted_keys.reset();
        s.errors.reset();
      },
      nullptr);
  parts.client_log.reset_counts();
  c.reply.ok();
}

namespace config_table {

constexpr auto kGroup = CommandGroup::kServer;
constexpr uint32_t kPower = kAdmin | kNoScript | kLoading | kStale | kDangerous;

// clang-format off
const CommandSpec kRows[] = {
    {"CONFIG", -2, 0, {}, kGroup, "2.0.0", "Depends on the subcommand.",
     "Reads and changes the configuration.", "", nullptr},
    {"CONFIG|GET", -3, kPower, {}, kGroup, "2.0.0", "O(N) with N the number of settings",
     "Returns the settings whose names match.", "parameter [parameter ...]", config_get},
    {"CONFIG|SET", -4, kPower, {}, kGroup, "2.0.0",
     "O(N) with N the number of settings given", "Changes settings, all of them or none.",
     "<parameter value [parameter value ...]>", config_set},
    {"CONFIG|UNSET", -3, kPower, {}, kGroup, "7.2.0", "O(N) with N the number of settings given",
     "Lets each node of a ring follow its own configuration again.",
     "parameter [parameter ...]", config_unset},
    {"CONFIG|RESETSTAT", 2, kPower, {}, kGroup, "2.0.0", "O(1)", "Sets the counters of INFO to 0.",
     "", config_resetstat},
    {"CONFIG|REWRITE", 2, kPower, {}, kGroup, "2.8.0", "O(N) with N the size of the file",
     "Writes changed settings into the configuration file.", "", config_rewrite},
    {"FT.CONFIG", -2, kContainer, {}, search::kSearchGroup, "8.0.0", "",
     "The settings of search, under their older names.", "", nullptr},
    {"FT.CONFIG|GET", 3, kPower, {}, search::kSearchGroup, "8.0.0", "O(1)",
     "Returns the settings of search whose names match.", "option", search_config_get},
    {"FT.CONFIG|SET", 4, kPower, {}, search::kSearchGroup, "8.0.0", "O(1)",
     "Changes a setting of search.", "option value", search_config_set},
};
// clang-format on

}  // namespace config_table
}  // namespace

bool has_access(Context& c, GuardedAccess access) {
  const ClientFacts& facts = client_of(c).facts;
  const bool is_local =
      facts.unix_socket || facts.address.starts_with("127.") || facts.address.starts_with("[::1]");
  return access == GuardedAccess::kYes || (access == GuardedAccess::kLocal && is_local);
}

void set_config(Context& c, ConfigTable& table, const Log& log,
                std::span<const ConfigTable::Pair> pairs) {
  if (const std::optional<std::string> error = table.set(pairs)) {
    return c.error("ERR " + *error);
  }
  for (const auto& [name, value] : pairs) {
    const bool sensitive = table.is_sensitive(name);
    const bool is_ignored = table.ignores(name);
    log.write(
        LogLevel::kNotice,
        is_ignored ? "setting of Redis without a meaning here, ignored" : "configuration changed",
        {{"client", client_of(c).facts.address},
         {"name", name},
         {"value", sensitive ? "(not shown)" : value}});
  }
  c.reply.ok();
}

const std::span<const CommandSpec> kConfigCommands{config_table::kRows};

}  // namespace dyno
