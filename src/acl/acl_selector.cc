// SPDX-License-Identifier: Apache-2.0
#include "src/acl/acl_selector.h"

#include <algorithm>

#include "protocol/contains.h"
#include "protocol/glob.h"
#include "protocol/number.h"
#include "protocol/words.h"
#include "src/acl/absent_commands.h"
#include "src/acl/command_categories.h"

namespace dyno {
namespace {

constexpr std::string_view kSyntaxError = "Syntax error";
constexpr std::string_view kUnknownCommand = "Unknown command or category name in ACL";

// The command whose work an option does, or null.
const CommandSpec* implied_command(const CommandTable& commands, const CommandSpec& spec,
                                   Args args) {
  if (spec.name.starts_with("FT.") && spec.name.find("CREATE") != spec.name.npos) {
    // A temporary index deletes its documents in the end.
    for (size_t i = 2; i + 1 < args.size(); ++i) {
      const bool is_temporary = is_word(args[i], "TEMPORARY") && parse_int64(args[i + 1]);
      if (is_temporary) return commands.find_name("ft.dropindex");
    }
  }
  if (args.size() <= 4 || spec.name != "RESTORE") return nullptr;
  const auto blesses = [](std::string_view word) { return is_word(word, "BLESSED"); };
  return std::ranges::any_of(args.subspan(4), blesses) ? commands.find_name("bless|set") : nullptr;
}

std::string refuse_after_all(const std::string& flag, const std::string& reset,
                             const std::string& things) {
  return "Adding a pattern after the * pattern (or the '" + flag +
         "' flag) is not valid and does not have any effect. Try '" + reset +
         "' to start with an empty list of " + things;
}

// The row is that of the command, or of one of its subcommands.
bool is_part_of(std::string_view row, std::string_view command) {
  return row.starts_with(command) && (row.size() == command.size() || row[command.size()] == '|');
}

// Where rules are told, in ACL LIST and in the file, a pattern with a blank would be several rules.
bool has_blank(std::string_view pattern) {
  return pattern.find_first_of(std::string_view(" \t\n\v\f\r\0", 7)) != pattern.npos;
}

void add_word(std::string* text, std::string_view word) {
  if (!text->empty()) text->push_back(' ');
  text->append(word);
}

// PSUBSCRIBE's patterns are compared as they are: another one may match more than is allowed.
enum class ChannelNames : uint8_t { kNone, kFirst, kAll, kPatterns };

ChannelNames channel_names(const CommandSpec& spec) {
  if (spec.group != CommandGroup::kPubSub) return ChannelNames::kNone;
  if (spec.name == "PUBLISH" || spec.name == "SPUBLISH") return ChannelNames::kFirst;
  if (spec.name == "SUBSCRIBE" || spec.name == "SSUBSCRIBE") return ChannelNames::kAll;
  return spec.name == "PSUBSCRIBE" ? ChannelNames::kPatterns : ChannelNames::kNone;
}

}  // namespace

AclSelector::AclSelector(const CommandTable& commands, bool has_all_channels)
    : commands_(&commands), allowed_(commands.all().size()), has_all_channels_(has_all_channels) {}

std::string AclSelector::apply(std::string_view rule) {
  if (DatabaseRules::is_rule(rule)) return databases_.apply(rule);
  if (is_word(rule, "allcommands")) return apply_to_commands("@all", true);
  if (is_word(rule, "nocommands")) return apply_to_commands("@all", false);
  if (is_word(rule, "allkeys") || rule == "~*") {
    has_all_keys_ = true;
    keys_.clear();
    return "";
  }
  if (is_word(rule, "resetkeys")) {
    has_all_keys_ = false;
    keys_.clear();
    return "";
  }
  if (is_word(rule, "allchannels") || rule == "&*" || is_word(rule, "resetchannels")) {
    has_all_channels_ = !is_word(rule, "resetchannels");
    channels_.clear();
    return "";
  }
  if (rule.size() > 1 && (rule[0] == '+' || rule[0] == '-')) {
    return apply_to_commands(rule.substr(1), rule[0] == '+');
  }
  if (rule.starts_with('~') || rule.starts_with('%')) return apply_to_keys(rule);
  if (!rule.starts_with('&')) return std::string(kSyntaxError);
  if (has_all_channels_) {
    return refuse_after_all("allchannels", "resetchannels", "channels");
  }
  if (has_blank(rule)) return std::string(kSyntaxError);
  const std::string channel(rule.substr(1));
  if (!contains(channels_, channel)) {
    channels_.push_back(channel);
  }
  return "";
}

void AclSelector::set_all(bool allows) {
  allows_all_ = allows;
  changes_.clear();
  allowed_.assign(allowed_.size(), allows);
  first_arguments_.clear();
}

void AclSelector::allow(size_t row, bool allows) {
  allowed_[row] = allows;
  first_arguments_.erase(row);
}

// `rule` is lower case: "select|0".
std::string AclSelector::allow_first_argument(const std::string& rule) {
  const size_t bar = rule.rfind('|');
  const CommandSpec* spec = commands_->find_name(std::string_view(rule).substr(0, bar));
  if (spec == nullptr) return std::string(kUnknownCommand);
  if (spec->name.find('|') != spec->name.npos) {
    return "Allowing first-arg of a subcommand is not supported";
  }
  if (bar + 1 == rule.size() || has_blank(rule)) return std::string(kSyntaxError);
  if (spec->is_container()) return std::string(kUnknownCommand);
  const size_t row = commands_->index_of(*spec);
  if (!allowed_[row]) first_arguments_[row].insert(rule.substr(bar + 1));
  note_change(rule, true);
  return "";
}

std::string AclSelector::apply_to_commands(std::string_view name, bool allows) {
  const std::string known = to_lower(name);
  const std::vector<CommandSpec>& rows = commands_->all();
  if (known == "@all") {
    set_all(allows);
    return "";
  }
  if (known.starts_with('@')) {
    const auto categories = command_categories();
    const bool is_known = std::find(categories.begin(), categories.end(),
                                    std::string_view(known).substr(1)) != categories.end();
    if (!is_known && !is_absent_command(known)) return std::string(kUnknownCommand);
    for (size_t i = 0; i < rows.size(); ++i) {
      const std::vector<std::string> own = categories_of(rows[i]);
      if (contains(own, known)) allow(i, allows);
    }
  } else if (const CommandSpec* spec = commands_->find_name(known)) {
    for (size_t i = 0; i < rows.size(); ++i) {
      if (is_part_of(rows[i].name, spec->name)) allow(i, allows);
    }
  } else if (!is_absent_command(known)) {
    const bool is_first_argument = allows && known.find('|') != known.npos;
    return is_first_argument ? allow_first_argument(known) : std::string(kUnknownCommand);
  }
  note_change(known, allows);
  return "";
}

// What the new rule makes void is not told any more.
void AclSelector::note_change(const std::string& name, bool allows) {
  std::erase_if(changes_, [&](const std::string& change) {
    return is_part_of(std::string_view(change).substr(1), name);
  });
  changes_.push_back((allows ? "+" : "-") + name);
}

std::string AclSelector::apply_to_keys(std::string_view rule) {
  KeyPattern pattern{"", {.reads = true, .writes = true}};
  const size_t tilde = rule.find('~');
  if (rule[0] == '%') {
    const std::string kinds = to_lower(rule.substr(1, tilde == rule.npos ? 0 : tilde - 1));
    pattern.use = {kinds.find('r') != kinds.npos, kinds.find('w') != kinds.npos};
    const bool is_good = !kinds.empty() && kinds.find_first_not_of("rw") == kinds.npos;
    if (!is_good) return std::string(kSyntaxError);
  }
  pattern.glob = rule.substr(tilde + 1);
  if (has_all_keys_) return refuse_after_all("allkeys", "resetkeys", "patterns");
  if (has_blank(rule)) return std::string(kSyntaxError);
  const auto known = std::find_if(keys_.begin(), keys_.end(),
                                  [&](const KeyPattern& key) { return key.glob == pattern.glob; });
  if (known == keys_.end()) {
    keys_.push_back(std::move(pattern));
  } else {
    known->use.reads |= pattern.use.reads;
    known->use.writes |= pattern.use.writes;
  }
  return "";
}

// --- What is allowed ----------------------------------------------------------------------------

bool AclSelector::may_run(const CommandSpec& spec, Args args) const {
  const size_t row = commands_->index_of(spec);
  // Who cannot say who it is can never be allowed anything.
  if (allowed_[row] || (spec.flags & kNoAuth) != 0) return true;
  const auto found = first_arguments_.find(row);
  return found != first_arguments_.end() && args.size() > 1 &&
         found->second.contains(to_lower(args[1]));
}

AclDenial AclSelector::check(const CommandSpec& spec, Args args, int db) const {
  if (const std::optional<size_t> argument = databases_.refuse(spec, args, db)) {
    return {AclDenial::What::kDatabase, *argument};
  }
  if (!may_run(spec, args)) return {AclDenial::What::kCommand, 0};
  if (const CommandSpec* implied = implied_command(*commands_, spec, args)) {
    if (!allowed_[commands_->index_of(*implied)]) return {AclDenial::What::kCommand, 0};
  }
  const AclDenial denial = check_keys(spec, args);
  return denial.what != AclDenial::What::kNothing ? denial : check_channels(spec, args);
}

bool AclSelector::may_use(std::string_view key, KeyUse use) const {
  return std::any_of(keys_.begin(), keys_.end(), [&](const KeyPattern& pattern) {
    return (pattern.use.reads || !use.reads) && (pattern.use.writes || !use.writes) &&
           glob_match(pattern.glob, key);
  });
}

AclDenial AclSelector::check_keys(const CommandSpec& spec, Args args) const {
  if (has_all_keys_ || (spec.keys.first == 0 && spec.find_keys == nullptr)) return {};
  std::vector<int> indexes;
  // Arguments that make no sense are for the command to refuse.
  if (!CommandTable::key_indexes(spec, args, &indexes)) return {};
  KeyUse use;
  for (size_t nth = 0; nth < indexes.size(); ++nth) {
    const auto argument = static_cast<size_t>(indexes[nth]);
    if (nth < 2) use = key_use(key_flags(spec, args, nth));
    if (!may_use(args[argument], use)) {
      return {AclDenial::What::kKey, argument};
    }
  }
  return {};
}

bool AclSelector::may_read_all() const {
  return has_all_keys_ || std::any_of(keys_.begin(), keys_.end(), [](const KeyPattern& pattern) {
           return pattern.use.reads && pattern.glob == "*";
         });
}

// If a pattern ends with a star and matches the prefix, the star takes whatever follows.
bool AclSelector::may_use_all(std::string_view prefix, KeyUse use) const {
  return has_all_keys_ || std::any_of(keys_.begin(), keys_.end(), [&](const KeyPattern& pattern) {
           const std::string_view glob = pattern.glob;
           const size_t set = glob.rfind('[');
           const bool is_in_set = set != glob.npos && (glob.find(']', set) == glob.npos ||
                                                       glob.find('\\') != glob.npos);
           return (pattern.use.reads || !use.reads) && (pattern.use.writes || !use.writes) &&
                  glob.ends_with('*') && !glob.ends_with("\\*") && !is_in_set &&
                  glob_match(glob, prefix);
         });
}

AclDenial AclSelector::check_channels(const CommandSpec& spec, Args args) const {
  const ChannelNames names = channel_names(spec);
  if (has_all_channels_ || names == ChannelNames::kNone) return {};
  const size_t end = names == ChannelNames::kFirst ? 2 : args.size();
  for (size_t i = 1; i < end; ++i) {
    if (!may_hear(args[i], names == ChannelNames::kPatterns)) {
      return {AclDenial::What::kChannel, i};
    }
  }
  return {};
}

bool AclSelector::may_hear(std::string_view name, bool is_pattern) const {
  return has_all_channels_ ||
         std::any_of(channels_.begin(), channels_.end(), [&](const std::string& pattern) {
           return is_pattern ? pattern == name : glob_match(pattern, name);
         });
}

// --- Texts --------------------------------------------------------------------------------------

std::string AclSelector::describe_commands() const {
  std::string text = allows_all_ ? "+@all" : "-@all";
  for (const std::string& change : changes_) add_word(&text, change);
  return text;
}

std::string AclSelector::describe_keys() const {
  if (has_all_keys_) return "~*";
  std::string text;
  for (const KeyPattern& pattern : keys_) {
    const bool is_both = pattern.use.reads && pattern.use.writes;
    // After ~*, no other pattern would be accepted.
    const std::string_view both = pattern.glob == "*" && keys_.size() > 1 ? "%RW~" : "~";
    const std::string_view head = is_both ? both : pattern.use.reads ? "%R~" : "%W~";
    add_word(&text, std::string(head) + pattern.glob);
  }
  return text;
}

std::string AclSelector::describe_channels() const {
  if (has_all_channels_) return "&*";
  std::string text;
  for (const std::string& channel : channels_) add_word(&text, "&" + channel);
  return text;
}

std::string AclSelector::describe() const {
  std::string text = describe_keys();
  if (!has_all_channels_) add_word(&text, "resetchannels");
  if (const std::string channels = describe_channels(); !channels.empty()) {
    add_word(&text, channels);
  }
  // Without alldbs, which is the default, Redis and earlier releases can read the text.
  if (const std::string databases = databases_.describe(); !databases_.allows_all()) {
    add_word(&text, databases.empty() ? "resetdbs" : databases);
  }
  add_word(&text, describe_commands());
  return text;
}

}  // namespace dyno
