// SPDX-License-Identifier: Apache-2.0
#include "src/acl/command_categories.h"

#include <utility>

#include "engine/types/data_type.h"
#include "protocol/contains.h"

namespace dyno {

std::span<const std::string_view> command_categories() {
  static constexpr std::string_view kNames[] = {
      "keyspace", "read",   "write",       "set",       "sortedset",  "list",        "hash",
      "string",   "bitmap", "hyperloglog", "geo",       "stream",     "pubsub",      "admin",
      "fast",     "slow",   "blocking",    "dangerous", "connection", "transaction", "scripting"};
  static const std::vector<std::string_view> kAll = [] {
    std::vector<std::string_view> all(std::begin(kNames), std::end(kNames));
    for (const DataType* type : all_types()) {
      if (is_added(type->type) && !contains(all, type->group)) all.push_back(type->group);
    }
    return all;
  }();
  return kAll;
}

namespace {

// What a command's group and flags do not tell.
constexpr std::pair<std::string_view, std::string_view> kFurther[] = {
    {"DBSIZE", "keyspace"},    {"FLUSHALL", "keyspace"},
    {"FLUSHDB", "keyspace"},   {"SWAPDB", "keyspace"},
    {"WAIT", "connection"},    {"SORT", "list"},
    {"SORT", "set"},           {"SORT", "sortedset"},
    {"SORT", "dangerous"},     {"SORT_RO", "list"},
    {"SORT_RO", "set"},        {"SORT_RO", "sortedset"},
    {"SORT_RO", "dangerous"},  {"RESTORE-ASKING", "keyspace"},
    {"WAITAOF", "connection"}, {"ROLE", "admin"},
    {"LASTSAVE", "admin"},
};

}  // namespace

std::vector<std::string> categories_of(const CommandSpec& spec) {
  static constexpr std::string_view kGroupCategories[] = {
      "string",      "bitmap", "hash",     "list",        "set",       "sortedset",
      "hyperloglog", "geo",    "keyspace", "transaction", "scripting", "pubsub",
      "connection",  "",       "stream",   "search",
  };
  std::vector<std::string> names;
  auto add_if = [&](bool wanted, std::string_view name) {
    std::string full = "@" + std::string(name);
    if (wanted && !contains(names, full)) names.push_back(full);
  };
  const DataType* added = type_of_group(spec.group);
  std::string_view group =
      added != nullptr ? added->group : kGroupCategories[static_cast<size_t>(spec.group)];
  const bool is_of_many = spec.name.starts_with("SORT") || spec.name.starts_with("WAIT");
  add_if(spec.group == CommandGroup::kGeneric && !is_of_many, "keyspace");
  // What a script does is asked about when it does it.
  const bool is_script = (spec.flags & kRunsScript) != 0;
  add_if((spec.flags & kReadonly) != 0 && !is_script, "read");
  add_if((spec.flags & kWrite) != 0 && !is_script, "write");
  if (spec.name == "PUBSUB|HELP") group = "";
  add_if(!group.empty() && group != "keyspace" && group != "connection", group);
  add_if(spec.flags & kAdmin, "admin");
  add_if(spec.flags & kFast, "fast");
  add_if(!(spec.flags & kFast), "slow");
  add_if(spec.flags & kBlocking, "blocking");
  // Whoever may change users may do everything.
  add_if(spec.flags & (kAdmin | kDangerous), "dangerous");
  add_if(spec.flags & kConnection, "connection");
  add_if(spec.group == CommandGroup::kTransactions, "transaction");
  for (const auto& [name, category] : kFurther) add_if(name == spec.name, category);
  return names;
}

}  // namespace dyno
