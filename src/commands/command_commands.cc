// SPDX-License-Identifier: Apache-2.0
//
// COMMAND: the command table, shown to clients.
#include <bit>

#include "engine/execution/command_names.h"
#include "engine/types/data_type.h"
#include "protocol/contains.h"
#include "protocol/glob.h"
#include "protocol/words.h"
#include "src/acl/command_categories.h"
#include "src/acl/key_specs.h"
#include "src/commands/all_commands.h"
#include "src/commands/command_docs.h"
#include "src/commands/command_host.h"
#include "src/commands/command_tips.h"
#include "src/commands/modules.h"

namespace dyno {
namespace {

struct FlagName {
  uint32_t flag;
  std::string_view name;
};

constexpr FlagName kFlagNames[] = {
    {kWrite, "write"},
    {kReadonly, "readonly"},
    {kDenyOom, "denyoom"},
    {kAdmin, "admin"},
    {kPubSub, "pubsub"},
    {kNoScript, "noscript"},
    {kBlocking, "blocking"},
    {kLoading, "loading"},
    {kStale, "stale"},
    {kNoMonitor, "skip_monitor"},
    {kNoSlowlog, "skip_slowlog"},
    {kFast, "fast"},
    {kNoAuth, "no_auth"},
    {kNoMulti, "no_multi"},
    {kRunsScript, "no_mandatory_keys"},
    {kMovableKeys, "movablekeys"},
};

bool is_subcommand(const CommandSpec& spec) {
  return spec.name.find('|') != std::string_view::npos;
}

// The rows of a container's subcommands.
std::vector<const CommandSpec*> subcommands(const CommandTable& table, const CommandSpec& parent) {
  std::vector<const CommandSpec*> found;
  if (!parent.is_container()) return found;
  std::string prefix = std::string(parent.name) + "|";
  for (const CommandSpec& spec : table.all()) {
    if (spec.name.starts_with(prefix)) found.push_back(&spec);
  }
  return found;
}

void reply_key_flags(Context& c, uint32_t flags) {
  c.reply.set(static_cast<size_t>(std::popcount(flags)));
  for (size_t i = 0; i < std::size(KeySpec::kFlagNames); ++i) {
    if ((flags >> i & 1) != 0) c.reply.simple(KeySpec::kFlagNames[i]);
  }
}

bool has_shard_channels(const CommandSpec& spec) {
  return !is_subcommand(spec) && spec.syntax.find("shardchannel") != std::string_view::npos;
}

// Clients of a cluster choose a node for a shard channel as if it were a key.
KeyRange shown_range(const CommandSpec& spec) {
  if (!has_shard_channels(spec)) return spec.keys;
  return {1, spec.arity < 0 ? -1 : 1, 1};
}

// One step of a key specification. The keyword, if there is one, comes before the numbers.
void reply_step(Context& c, std::string_view step, std::string_view type,
                std::initializer_list<std::pair<std::string_view, int>> numbers,
                std::string_view keyword = {}) {
  c.reply.bulk(step);
  c.reply.map(2);
  c.reply.bulk("type");
  c.reply.bulk(type);
  c.reply.bulk("spec");
  c.reply.map(numbers.size() + (keyword.empty() ? 0 : 1));
  if (!keyword.empty()) {
    c.reply.bulk("keyword");
    c.reply.bulk(keyword);
  }
  for (const auto& [name, number] : numbers) {
    c.reply.bulk(name);
    c.reply.integer(number);
  }
}

void reply_key_spec(Context& c, const KeySpec& keys) {
  c.reply.map(3);
  c.reply.bulk("flags");
  reply_key_flags(c, keys.flags);
  if (keys.kind == KeySpec::Kind::kUnknown) {
    reply_step(c, "begin_search", "unknown", {});
    return reply_step(c, "find_keys", "unknown", {});
  }
  if (keys.keyword.empty()) {
    reply_step(c, "begin_search", "index", {{"index", keys.index}});
  } else {
    reply_step(c, "begin_search", "keyword", {{"startfrom", keys.index}}, keys.keyword);
  }
  if (keys.kind == KeySpec::Kind::kCounted) {
    reply_step(c, "find_keys", "keynum",
               {{"keynumidx", 0}, {"firstkey", 1}, {"keystep", keys.step}});
  } else {
    reply_step(c, "find_keys", "range",
               {{"lastkey", keys.last}, {"keystep", keys.step}, {"limit", keys.limit}});
  }
}

void reply_info(Context& c, const CommandSpec& spec) {
  c.reply.array(10);
  c.reply.bulk(to_lower(spec.name));
  c.reply.integer(spec.arity);
  size_t begun = c.reply.begin();
  size_t flags = 0;
  // Whether a script writes is not known beforehand.
  const uint32_t shown = (spec.flags & kRunsScript) != 0 ? spec.flags & ~kWrite : spec.flags;
  for (const FlagName& flag : kFlagNames) {
    if (!(shown & flag.flag)) continue;
    c.reply.simple(flag.name);
    ++flags;
  }
  c.reply.finish_set(begun, flags);
  const KeyRange range = shown_range(spec);
  c.reply.integer(range.first);
  c.reply.integer(range.last);
  c.reply.integer(range.step);
  std::vector<std::string> names = categories_of(spec);
  c.reply.set(names.size());
  for (const std::string& name : names) c.reply.simple(name);
  const std::vector<std::string_view> tips = tips_of(spec.name);
  c.reply.set(tips.size());
  for (std::string_view tip : tips) c.reply.bulk(tip);
  c.reply.set(key_specs(spec).size());
  for (const KeySpec& keys : key_specs(spec)) reply_key_spec(c, keys);
  auto subs = subcommands(c.executor.commands(), spec);
  c.reply.set(subs.size());
  for (const CommandSpec* sub : subs) reply_info(c, *sub);
}

void reply_arguments(Context& c, const std::vector<ArgumentDoc>& arguments) {
  c.reply.array(arguments.size());
  for (const ArgumentDoc& argument : arguments) {
    const size_t flags = static_cast<size_t>(argument.optional) +
                         static_cast<size_t>(argument.multiple) +
                         static_cast<size_t>(argument.multiple_token);
    bool nested = !argument.arguments.empty();
    c.reply.map(3u + (argument.token.empty() ? 0 : 1) + (flags > 0 ? 1 : 0) + (nested ? 1 : 0));
    c.reply.bulk("name");
    c.reply.bulk(argument.name);
    c.reply.bulk("type");
    c.reply.bulk(argument.type);
    c.reply.bulk("display_text");
    c.reply.bulk(argument.name);
    if (!argument.token.empty()) {
      c.reply.bulk("token");
      c.reply.bulk(argument.token);
    }
    if (flags > 0) {
      c.reply.bulk("flags");
      c.reply.set(flags);
      if (argument.optional) c.reply.simple("optional");
      if (argument.multiple) c.reply.simple("multiple");
      if (argument.multiple_token) c.reply.simple("multiple_token");
    }
    if (nested) {
      c.reply.bulk("arguments");
      reply_arguments(c, argument.arguments);
    }
  }
}

void reply_docs(Context& c, const CommandSpec& spec) {
  auto subs = subcommands(c.executor.commands(), spec);
  std::vector<ArgumentDoc> arguments = parse_syntax(spec.syntax);
  c.reply.bulk(to_lower(spec.name));
  c.reply.map(4u + (arguments.empty() ? 0 : 1) + (subs.empty() ? 0 : 1));
  c.reply.bulk("summary");
  c.reply.bulk(spec.summary);
  c.reply.bulk("since");
  c.reply.bulk(spec.since);
  c.reply.bulk("group");
  const DataType* added = type_of_group(spec.group);
  c.reply.bulk(added != nullptr ? added->group : group_name(spec.group));
  c.reply.bulk("complexity");
  c.reply.bulk(spec.complexity);
  if (!arguments.empty()) {
    c.reply.bulk("arguments");
    reply_arguments(c, arguments);
  }
  if (!subs.empty()) {
    c.reply.bulk("subcommands");
    c.reply.map(subs.size());
    for (const CommandSpec* sub : subs) reply_docs(c, *sub);
  }
}

std::vector<const CommandSpec*> top_level(const CommandTable& table) {
  std::vector<const CommandSpec*> found;
  for (const CommandSpec& spec : table.all()) {
    if (!is_subcommand(spec) && command_names.is_listed(spec)) found.push_back(&spec);
  }
  return found;
}

void command(Context& c) {
  auto specs = top_level(c.executor.commands());
  c.reply.array(specs.size());
  for (const CommandSpec* spec : specs) reply_info(c, *spec);
}

void command_info(Context& c) {
  if (c.args.size() == 2) return command(c);
  c.reply.array(c.args.size() - 2);
  for (std::string_view name : c.args.subspan(2)) {
    const CommandSpec* spec = c.executor.commands().find_name(name);
    spec == nullptr || !command_names.is_listed(*spec) ? c.reply.null() : reply_info(c, *spec);
  }
}

void command_docs(Context& c) {
  std::vector<const CommandSpec*> specs;
  if (c.args.size() == 2) specs = top_level(c.executor.commands());
  for (std::string_view name : c.args.subspan(2)) {
    const CommandSpec* spec = c.executor.commands().find_name(name);
    if (spec != nullptr && command_names.is_listed(*spec)) specs.push_back(spec);
  }
  c.reply.map(specs.size());
  for (const CommandSpec* spec : specs) reply_docs(c, *spec);
}

void command_count(Context& c) {
  c.reply.integer(static_cast<int64_t>(top_level(c.executor.commands()).size()));
}

void command_list(Context& c) {
  const CommandTable& table = c.executor.commands();
  std::vector<std::string> names;
  if (c.args.size() == 2) {
    for (const CommandSpec& spec : table.all()) names.push_back(to_lower(spec.name));
  } else if (c.args.size() == 5 && is_word(c.args[2], "FILTERBY")) {
    std::string_view kind = c.args[3];
    std::string_view value = c.args[4];
    bool by_pattern = is_word(kind, "PATTERN");
    bool by_category = is_word(kind, "ACLCAT");
    if (!by_pattern && !by_category && !is_word(kind, "MODULE")) return c.error(errors::kSyntax);
    std::string category = "@" + to_lower(value);
    for (const CommandSpec& spec : table.all()) {
      std::string name = to_lower(spec.name);
      if (by_pattern && glob_match(value, name, /*ignore_case=*/true)) names.push_back(name);
      if (!by_pattern && !by_category && is_of_module(spec, value)) names.push_back(name);
      if (!by_category) continue;
      auto of_spec = categories_of(spec);
      if (contains(of_spec, category)) names.push_back(name);
    }
  } else {
    return c.error(errors::kSyntax);
  }
  std::erase_if(names, [&](const std::string& name) {
    return !command_names.is_listed(*table.find_name(name));
  });
  c.reply.array(names.size());
  for (const std::string& name : names) c.reply.bulk(name);
}

// Finds the keys of the command line after "COMMAND GETKEYS". Null after an error reply, if it is
// not a command or has no keys.
const CommandSpec* keys_of(Context& c, std::vector<int>* indexes) {
  Args line = c.args.subspan(2);
  const CommandSpec* spec = c.executor.commands().find(line);
  if (spec == nullptr || spec->body == nullptr) {
    c.error("ERR Invalid command specified");
    return nullptr;
  }
  if (spec->keys.first == 0 && spec->find_keys == nullptr) {
    c.error("ERR The command has no key arguments");
    return nullptr;
  }
  if (!spec->has_arity(line)) {
    c.error("ERR Invalid number of arguments specified for command");
    return nullptr;
  }
  if (!CommandTable::key_indexes(*spec, line, indexes)) {
    // A script needs no keys, and Redis finds none rather than a mistake.
    indexes->clear();
    if ((spec->flags & kRunsScript) != 0) return spec;
    c.error("ERR Invalid arguments specified for command");
    return nullptr;
  }
  return spec;
}

void command_getkeys(Context& c) {
  std::vector<int> indexes;
  if (keys_of(c, &indexes) == nullptr) return;
  c.reply.array(indexes.size());
  for (int index : indexes) c.reply.bulk(c.args[2 + static_cast<size_t>(index)]);
}

void command_getkeysandflags(Context& c) {
  std::vector<int> indexes;
  const CommandSpec* spec = keys_of(c, &indexes);
  if (spec == nullptr) return;
  c.reply.array(indexes.size());
  uint32_t flags = 0;
  for (size_t nth = 0; nth < indexes.size(); ++nth) {
    if (nth < 2) flags = key_flags(*spec, c.args.subspan(2), nth);
    c.reply.array(2);
    c.reply.bulk(c.args[2 + static_cast<size_t>(indexes[nth])]);
    reply_key_flags(c, flags);
  }
}

namespace command_table {

constexpr auto kGroup = CommandGroup::kServer;
constexpr uint32_t kPlain = kLoading | kStale | kConnection;

// clang-format off
const CommandSpec kRows[] = {
    {"COMMAND", -1, kPlain | kContainer, {}, kGroup, "2.8.13", "O(N) with N the number of commands",
     "Describes every command.", "", command},
    {"COMMAND|COUNT", 2, kPlain, {}, kGroup, "2.8.13", "O(1)", "Returns the number of commands.",
     "", command_count},
    {"COMMAND|INFO", -2, kPlain, {}, kGroup, "2.8.13", "O(N) with N the commands asked for",
     "Describes commands: arity, flags, keys.", "[command-name [command-name ...]]", command_info},
    {"COMMAND|DOCS", -2, kPlain, {}, kGroup, "7.0.0", "O(N) with N the commands asked for",
     "Returns the documentation of commands.", "[command-name [command-name ...]]", command_docs},
    {"COMMAND|LIST", -2, kPlain, {}, kGroup, "7.0.0", "O(N) with N the number of commands",
     "Lists the names of commands.",
     "[FILTERBY <MODULE module-name | ACLCAT category | PATTERN pattern>]", command_list},
    {"COMMAND|GETKEYS", -3, kPlain, {}, kGroup, "2.8.13", "O(N) with N the arguments",
     "Extracts the keys of a command line.", "command [arg ...]", command_getkeys},
    {"COMMAND|GETKEYSANDFLAGS", -3, kPlain, {}, kGroup, "7.0.0", "O(N) with N the arguments",
     "Extracts the keys of a command line and how they are used.", "command [arg ...]",
     command_getkeysandflags},
};
// clang-format on

}  // namespace command_table
}  // namespace

const std::span<const CommandSpec> kCommandCommands{command_table::kRows};

}  // namespace dyno
