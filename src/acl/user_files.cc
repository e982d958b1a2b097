// SPDX-License-Identifier: Apache-2.0
#include "src/acl/user_files.h"

#include <filesystem>
#include <mutex>
#include <set>

#include "protocol/check.h"
#include "protocol/words.h"
#include "src/acl/secrets.h"
#include "src/config/config_file.h"

namespace dyno {
namespace {

constexpr std::string_view kRewriting = "Rewriting config file: ";

// Those that a restart would bring back, lose or change.
std::set<std::string> unsaved_users(const Acl& acl) {
  std::set<std::string> names;
  for (const auto& [name, rules] : acl.configured().rules) {
    if (acl.find(name) == nullptr) names.insert(name);
  }
  for (const Acl::UserPtr& user : acl.users()) {
    const std::optional<AclRules> kept = acl.configured_rules(user->name());
    if (!kept || kept->describe() != user->rules()->describe()) names.insert(user->name());
  }
  return names;
}

// Those of flags and included files, with their places.
std::map<std::string, std::string> users_outside(const std::string& file, const Config& config) {
  std::map<std::string, std::string> places;
  for (const ConfiguredUser& user : config.client.users) {
    std::error_code no_file;
    if (std::filesystem::equivalent(user.place.substr(0, user.place.rfind(':')), file, no_file))
      continue;
    places[user.name] = user.place;
  }
  return places;
}

std::optional<std::string> rewrite_user_lines(ConfigTable& table, Acl& acl,
                                              const std::set<std::string>& unsaved) {
  const std::map<std::string, std::string> outside = users_outside(table.file_path(), acl.config());
  for (const auto& [name, place] : outside) {
    const bool is_in_way = unsaved.contains(name) || table.file_format() != ConfigFormat::kRedis;
    if (!is_in_way) continue;
    return std::string(kRewriting) + "the users cannot be kept while '" + name +
           "' is defined at " + place + "; move it to this file, or to client.acl_file";
  }
  ConfiguredUsers kept = acl.configured();
  std::erase_if(kept.rules, [&](const auto& each) { return acl.find(each.first) == nullptr; });
  std::vector<ConfiguredUser> lines;
  for (const Acl::UserPtr& user : acl.users()) {
    const std::string& name = user->name();
    // Without a line of its own, the default user goes on following requirepass.
    if (outside.contains(name) || (!unsaved.contains(name) && !kept.rules.contains(name))) continue;
    kept.rules[name] = user->rules()->describe();
    const std::vector<std::string_view> words = plain_words(kept.rules[name], " ");
    lines.push_back({.name = name, .rules = {words.begin(), words.end()}});
  }
  std::optional<std::string> error = table.rewrite(&lines);
  if (!error) acl.set_configured(std::move(kept));
  return error;
}

// The file is complete before the configuration names it.
std::optional<std::string> rewrite_acl_file(ConfigTable& table, Acl& acl) {
  if (acl.config().client.acl_file.empty()) {
    const std::string path = table.file_path() + ".acl";
    std::error_code unknown;
    const std::optional<std::string> error = std::filesystem::exists(path, unknown)
                                                 ? "it exists; set client.acl_file"
                                                 : replace_file(path, "", 0600);
    if (error) return std::string(kRewriting) + "cannot keep the users in " + path + ": " + *error;
    DYNO_CHECK(table.adopt("client.acl_file", path));
  }
  if (const std::optional<std::string> error = acl.save()) {
    return std::string(kRewriting) + "cannot keep the users in client.acl_file: " + *error;
  }
  return table.rewrite();
}

}  // namespace

std::optional<std::string> rewrite_with_users(ConfigTable& table, Acl& acl) {
  static std::mutex mutex;
  const std::lock_guard lock(mutex);
  if (std::optional<std::string> refusal = table.refusal_to_rewrite()) return refusal;
  const Config::Client& client = acl.config().client;
  const std::set<std::string> unsaved = unsaved_users(acl);
  const bool has_lines = table.file_format() == ConfigFormat::kRedis || !client.users.empty();
  std::optional<std::string> error = unsaved.empty() ? table.rewrite()
                                     : has_lines && client.acl_file.empty()
                                         ? rewrite_user_lines(table, acl, unsaved)
                                         : rewrite_acl_file(table, acl);
  if (error) return error;
  ConfiguredUsers kept = acl.configured();
  kept.password_hash = client.requirepass.empty() ? "" : sha256_hex(client.requirepass.get());
  acl.set_configured(std::move(kept));
  return std::nullopt;
}

}  // namespace dyno
