// SPDX-License-Identifier: Apache-2.0
#include "src/acl/database_rules.h"

#include <algorithm>
#include <utility>

#include "engine/execution/named_databases.h"
#include "protocol/number.h"
#include "protocol/words.h"

namespace dyno {
namespace {

constexpr std::string_view kDatabaseList = "db=";

bool uses_own_database(const CommandSpec& spec, Args args) {
  // The "keys" of sharded channels belong to no database.
  if (spec.name == "SWAPDB" || spec.group == CommandGroup::kPubSub) return false;
  if (spec.name == "EXEC") return args.size() > 1;  // Only its conditions have keys.
  const bool has_keys = spec.keys.first != 0 || spec.find_keys != nullptr;
  return has_keys || (spec.flags & (kReadonly | kWrite | kRunsScript)) != 0;
}

bool uses_all_databases(const CommandSpec& spec) {
  return spec.name == "FLUSHALL" || spec.name == "SYNC" || spec.name == "PSYNC" ||
         spec.name == "TRANSFER|FEED";
}

}  // namespace

bool DatabaseRules::is_rule(std::string_view rule) {
  return is_word(rule, "alldbs") || is_word(rule, "resetdbs") ||
         is_word(rule.substr(0, kDatabaseList.size()), kDatabaseList);
}

std::string DatabaseRules::apply(std::string_view rule) {
  if (is_word(rule, "alldbs")) {
    only_.reset();
    return "";
  }
  std::set<int> listed;
  // Each number follows a separator: the first one the equals sign.
  for (size_t at = rule.find('='); at < rule.size();) {
    const size_t end = std::min(rule.find(',', at + 1), rule.size());
    const std::string_view text = rule.substr(at + 1, end - at - 1);
    const size_t zeros = text.empty() ? 0 : std::min(text.find_first_not_of('0'), text.size() - 1);
    const std::optional<int64_t> db = parse_int64(text.substr(zeros));
    if (!db) return "Syntax error";
    if (*db < 0 || !std::in_range<int>(*db)) return "The provided database ID is out of range";
    listed.insert(static_cast<int>(*db));
    at = end;
  }
  only_ = std::move(listed);
  return "";
}

std::optional<size_t> DatabaseRules::refuse(const CommandSpec& spec, Args args, int db) const {
  if (allows_all()) return std::nullopt;
  for (const NamedDatabase& named : named_databases(spec, args)) {
    if (!allows(named.db)) return named.argument;
  }
  const bool is_refused =
      uses_all_databases(spec) || (uses_own_database(spec, args) && !allows(db));
  return is_refused ? std::optional<size_t>(0) : std::nullopt;
}

std::string DatabaseRules::describe() const {
  if (!only_) return "alldbs";
  std::string text;
  for (const int db : *only_)
    text.append(text.empty() ? kDatabaseList : ",").append(std::to_string(db));
  return text;
}

}  // namespace dyno
