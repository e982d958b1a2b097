// SPDX-License-Identifier: Apache-2.0
#include "src/acl/acl_user.h"

#include <algorithm>
#include <utility>

#include "protocol/number.h"
#include "protocol/words.h"
#include "src/acl/acl_log.h"
#include "src/acl/secrets.h"

namespace dyno {
namespace {

constexpr size_t kHashDigits = 64;

constexpr std::pair<std::string_view, int64_t UserLimits::*> kLimitRules[] = {
    {"max-connections", &UserLimits::connections},
    {"max-requests", &UserLimits::requests_per_s},
    {"max-bytes", &UserLimits::bytes_per_s},
};

bool is_hash(std::string_view text) {
  return text.size() == kHashDigits &&
         text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

// What EXEC answers for a command that was allowed when it was queued.
std::string describe_change(const AclDenial& denial) {
  const std::string_view reason =
      denial.what == AclDenial::What::kCommand
          ? "no permission to execute the command or subcommand"
      : denial.what == AclDenial::What::kDatabase ? "no permission to access the database"
      : denial.what == AclDenial::What::kKey
          ? "no permission to touch the specified keys"
          : "no permission to access one of the channels used as arguments";
  return "ACLs rules changed between the moment the transaction was accumulated and the EXEC call. "
         "This command is no longer allowed for the following reason: " +
         std::string(reason);
}

}  // namespace

// --- Rules --------------------------------------------------------------------------------------

std::string AclRules::apply(std::span<const std::string_view> rules) {
  for (size_t i = 0; i < rules.size(); ++i) {
    // A selector may come in one word or in several.
    const std::string_view first = rules[i];
    std::string rule(first);
    if (rule.starts_with('(')) {
      while (!rule.ends_with(')') && i + 1 < rules.size()) rule.append(" ").append(rules[++i]);
      if (!rule.ends_with(')')) {
        return "Unmatched parenthesis in acl selector starting at '" + std::string(first) + "'.";
      }
    }
    const std::string why = apply(rule);
    if (!why.empty()) return "Error in ACL SETUSER modifier '" + rule + "': " + why;
  }
  return "";
}

std::string AclRules::apply(std::string_view rule) {
  if (rule.empty()) return "";
  if (is_word(rule, "on") || is_word(rule, "off")) {
    is_on = is_word(rule, "on");
  } else if (is_word(rule, "nopass") || is_word(rule, "resetpass")) {
    needs_no_password = is_word(rule, "nopass");
    password_hashes.clear();
  } else if (is_word(rule, kSanitizes) || is_word(rule, kSkipsSanitizing)) {
    payload_rule = is_word(rule, kSanitizes) ? kSanitizes : kSkipsSanitizing;
  } else if (is_word(rule, "clearselectors")) {
    others.clear();
  } else if (is_word(rule, "reset")) {
    *this = AclRules(*table, opens_channels);
  } else if (rule[0] == '>' || rule[0] == '<' || rule[0] == '#' || rule[0] == '!') {
    return apply_password(rule);
  } else if (is_word(rule.substr(0, 4), "max-")) {
    return apply_limit(rule);
  } else if (rule[0] == '(') {
    return add_selector(rule.substr(1, rule.size() - 2));
  } else {
    return root.apply(rule);
  }
  return "";
}

std::string AclRules::apply_password(std::string_view rule) {
  const bool is_plain = rule[0] == '>' || rule[0] == '<';
  const bool adds = rule[0] == '>' || rule[0] == '#';
  const std::string hash = is_plain ? sha256_hex(rule.substr(1)) : std::string(rule.substr(1));
  if (!is_hash(hash)) {
    return "The password hash must be exactly 64 characters and contain only lowercase "
           "hexadecimal characters";
  }
  const auto known = std::find(password_hashes.begin(), password_hashes.end(), hash);
  if (adds) {
    if (known == password_hashes.end()) password_hashes.push_back(hash);
    needs_no_password = false;
    return "";
  }
  if (known == password_hashes.end()) {
    return "The password you are trying to remove from the user does not exist";
  }
  password_hashes.erase(known);
  return "";
}

std::string AclRules::apply_limit(std::string_view rule) {
  const std::string_view name = rule.substr(0, rule.find('='));
  const auto number = parse_int64(rule.substr(std::min(name.size() + 1, rule.size())));
  for (const auto& [its_name, limit] : kLimitRules) {
    if (!is_word(name, its_name) || !number || *number < 0) continue;
    limits.*limit = *number;
    return "";
  }
  return "expected max-connections=N, max-requests=N or max-bytes=N, where N is a whole number, "
         "or 0 for no limit";
}

std::string AclRules::add_selector(std::string_view rule) {
  AclSelector selector(*table, opens_channels);
  for (std::string_view word : plain_words(rule)) {
    // Read from a file, word by word, it would end the selector.
    if (word.ends_with(')')) return "Syntax error";
    if (std::string why = selector.apply(word); !why.empty()) return why;
  }
  others.push_back(std::move(selector));
  return "";
}

bool AclRules::accepts(std::string_view password) const {
  if (!is_on) return false;
  if (needs_no_password) return true;
  const std::string hash = sha256_hex(password);
  bool is_known = false;
  for (const std::string& each : password_hashes) is_known |= is_same_secret(each, hash);
  return is_known;
}

// Of several refusals the one that got furthest says most.
AclDenial AclRules::check(const CommandSpec& spec, Args args, int db) const {
  AclDenial furthest = root.check(spec, args, db);
  for (const AclSelector& selector : others) {
    if (furthest.what == AclDenial::What::kNothing) break;
    const AclDenial denial = selector.check(spec, args, db);
    const bool is_further =
        std::pair(denial.what, denial.argument) > std::pair(furthest.what, furthest.argument);
    if (denial.what == AclDenial::What::kNothing || is_further) furthest = denial;
  }
  return furthest;
}

bool AclRules::reads_all(const CommandSpec& spec, Args args, int db) const {
  const auto is_enough = [&](const AclSelector& selector) {
    return selector.may_read_all() &&
           selector.check(spec, args, db).what == AclDenial::What::kNothing;
  };
  return is_enough(root) || std::any_of(others.begin(), others.end(), is_enough);
}

bool AclRules::allows_everything() const {
  return root.allows_everything() ||
         std::any_of(others.begin(), others.end(),
                     [](const AclSelector& selector) { return selector.allows_everything(); });
}

bool AclRules::may_hear(std::string_view name, bool is_pattern) const {
  return root.may_hear(name, is_pattern) ||
         std::any_of(others.begin(), others.end(), [&](const AclSelector& selector) {
           return selector.may_hear(name, is_pattern);
         });
}

std::string AclRules::describe() const {
  std::string text = is_on ? "on" : "off";
  if (needs_no_password) text += " nopass";
  text.append(" ").append(payload_rule);
  for (const std::string& hash : password_hashes) text += " #" + hash;
  text += describe_limits() + " " + root.describe();
  for (const AclSelector& selector : others) text += " (" + selector.describe() + ")";
  return text;
}

std::string AclRules::describe_limits() const {
  std::string text;
  for (const auto& [name, limit] : kLimitRules) {
    if (limits.*limit != 0) text += " " + std::string(name) + "=" + std::to_string(limits.*limit);
  }
  return text;
}

// --- Users --------------------------------------------------------------------------------------

AclUser::AclUser(std::string name, AclRules rules, AclLog* log)
    : name_(std::move(name)), log_(log) {
  set_rules(std::move(rules));
}

std::shared_ptr<const AclUser> AclUser::of_scripts(std::string name, AclRules rules, AclLog* log) {
  auto user = std::make_shared<AclUser>(std::move(name), std::move(rules), log);
  user->is_for_scripts_ = true;
  return user;
}

std::shared_ptr<const AclRules> AclUser::rules() const {
  const std::lock_guard lock(mutex_);
  return rules_;
}

void AclUser::set_rules(AclRules rules) {
  auto made = std::make_shared<const AclRules>(std::move(rules));
  const std::lock_guard lock(mutex_);
  is_unlimited_.store(made->allows_everything());
  load_->set_limits(made->limits);
  rules_ = std::move(made);
}

bool AclUser::allows(const CommandSpec& spec, Args args, int db) const {
  return rules()->check(spec, args, db).what == AclDenial::What::kNothing;
}

bool AclUser::reads_all(const CommandSpec& spec, Args args, int db) const {
  return rules()->reads_all(spec, args, db);
}

bool AclUser::reads_key(const CommandSpec& spec, Args args, int db, std::string_view key) const {
  const auto is_enough = [&](const AclSelector& selector) {
    return selector.may_read(key) &&
           selector.check(spec, args, db).what == AclDenial::What::kNothing;
  };
  const auto held = rules();
  return is_enough(held->root) || std::any_of(held->others.begin(), held->others.end(), is_enough);
}

std::string AclUser::refusal(const Session& session, const CommandSpec& spec, Args args, When when,
                             int db) const {
  // A script of another node comes as EVAL, whatever it was.
  const bool was_let_in = when == When::kComes || (spec.flags & kRunsScript) != 0;
  if (is_for_scripts_ && was_let_in) return "";
  const AclDenial denial = rules()->check(spec, args, db);
  if (denial.what == AclDenial::What::kNothing) return "";
  if (log_ != nullptr && when != When::kServed) {
    log_->add_denial(session, name_, denial, spec, args, when);
  }
  return when == When::kInExec ? describe_change(denial)
                               : describe(denial, name_, spec, args, /*names=*/false);
}

std::string describe(const AclDenial& denial, std::string_view user, const CommandSpec& spec,
                     Args args, bool names) {
  const std::string who = "User " + std::string(user) + " has no permissions to ";
  if (denial.what == AclDenial::What::kCommand) {
    return who + "run the '" + to_lower(spec.name) + "' command";
  }
  if (denial.what == AclDenial::What::kDatabase) {
    return names ? who + "access database " + std::string(args[denial.argument])
                 : "No permissions to access database";
  }
  const bool is_key = denial.what == AclDenial::What::kKey;
  if (!names)
    return is_key ? "No permissions to access a key" : "No permissions to access a channel";
  return who + "access the '" + std::string(args[denial.argument]) + "' " +
         (is_key ? "key" : "channel");
}

}  // namespace dyno
