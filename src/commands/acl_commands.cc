// SPDX-License-Identifier: Apache-2.0
//
// ACL: users, and what they may do.
#include <algorithm>
#include <limits>

#include "engine/execution/subcommands.h"
#include "protocol/contains.h"
#include "protocol/number.h"
#include "protocol/words.h"
#include "src/acl/acl.h"
#include "src/acl/command_categories.h"
#include "src/acl/secrets.h"
#include "src/clients/client_home.h"
#include "src/clients/client_registry.h"
#include "src/commands/families.h"
#include "src/config/config.h"

namespace dyno {
namespace {

constexpr int64_t kPasswordBits = 256;
constexpr int64_t kPasswordBitsMax = 4096;
constexpr int64_t kLogEntries = 10;
constexpr std::string_view kNoFile =
    "ERR This node is not configured to use an ACL file: set client.acl_file to keep users over a "
    "restart";

Acl& acl_of(Context& c) {
  return parts_of<AclFamily>(c).acl;
}

// Closes the clients of the users with these names.
void close_clients(Context& c, const std::vector<std::string>& names) {
  Client& own = client_of(c);
  parts_of<AclFamily>(c).clients.for_each([&](const ClientFacts& facts, ClientHome& thread) {
    if (!contains(names, facts.user_name())) return;
    if (facts.id == own.id) {
      own.close_after_reply = true;
    } else {
      thread.kill(facts);
    }
  });
}

// Checks clients' subscriptions after the rules of a user, or without a name of any user, have
// changed.
void judge_listeners(Context& c, std::string_view user) {
  parts_of<AclFamily>(c).clients.for_each([&](const ClientFacts& facts, ClientHome& thread) {
    if (user.empty() || user == facts.user_name()) thread.judge_listener(facts.id);
  });
}

void who_am_i(Context& c) {
  c.reply.bulk(client_of(c).facts.user_name());
}

void users(Context& c) {
  const auto all = acl_of(c).users();
  c.reply.array(all.size());
  for (const auto& user : all) c.reply.bulk(user->name());
}

void list(Context& c) {
  const auto all = acl_of(c).users();
  c.reply.array(all.size());
  for (const auto& user : all) {
    c.reply.bulk("user " + user->name() + " " + user->rules()->describe());
  }
}

// Redis has no field for databases, so only a selector that limits them has one.
size_t field_count(const AclSelector& selector) {
  return selector.databases().allows_all() ? 3 : 4;
}

void reply_selector(Context& c, const AclSelector& selector) {
  c.reply.bulk("commands");
  c.reply.bulk(selector.describe_commands());
  c.reply.bulk("keys");
  c.reply.bulk(selector.describe_keys());
  c.reply.bulk("channels");
  c.reply.bulk(selector.describe_channels());
  if (selector.databases().allows_all()) return;
  c.reply.bulk("databases");
  c.reply.bulk(selector.databases().describe());
}

void get_user(Context& c) {
  const auto user = acl_of(c).find(c.args[2]);
  if (user == nullptr) return c.reply.null();
  const auto rules = user->rules();
  const std::string limits = rules->describe_limits();
  c.reply.map((limits.empty() ? 3 : 4) + field_count(rules->root));
  c.reply.bulk("flags");
  c.reply.set(rules->needs_no_password ? 3 : 2);
  c.reply.bulk(rules->is_on ? "on" : "off");
  if (rules->needs_no_password) c.reply.bulk("nopass");
  c.reply.bulk(rules->payload_rule);
  c.reply.bulk("passwords");
  c.reply.array(rules->password_hashes.size());
  for (const std::string& hash : rules->password_hashes) c.reply.bulk(hash);
  reply_selector(c, rules->root);
  c.reply.bulk("selectors");
  c.reply.array(rules->others.size());
  for (const AclSelector& selector : rules->others) {
    c.reply.map(field_count(selector));
    reply_selector(c, selector);
  }
  if (limits.empty()) return;
  c.reply.bulk("limits");
  c.reply.bulk(limits.substr(1));
}

void set_user(Context& c) {
  const std::string why = acl_of(c).set(c.args[2], c.args.subspan(3));
  if (!why.empty()) return c.error("ERR " + why);
  judge_listeners(c, c.args[2]);
  c.reply.ok();
}

void delete_users(Context& c) {
  std::vector<std::string> gone;
  for (std::string_view name : c.args.subspan(2)) {
    if (name == "default") return c.error("ERR The 'default' user cannot be removed");
  }
  for (std::string_view name : c.args.subspan(2)) {
    if (acl_of(c).erase(name)) gone.emplace_back(name);
  }
  close_clients(c, gone);
  c.reply.integer(std::ssize(gone));
}

void categories(Context& c) {
  if (c.args.size() > 3) return c.error(wrong_subcommand(c.args));
  const auto known = command_categories();
  if (c.args.size() == 2) {
    c.reply.array(known.size());
    for (std::string_view name : known) c.reply.bulk(name);
    return;
  }
  const std::string wanted = to_lower(c.args[2]);
  if (!contains(known, wanted)) {
    return c.error("ERR Unknown category '" + std::string(c.args[2].substr(0, 128)) + "'");
  }
  std::vector<std::string> names;
  for (const CommandSpec& spec : c.executor.commands().all()) {
    const std::vector<std::string> own = categories_of(spec);
    if (!contains(own, "@" + wanted)) continue;
    names.push_back(to_lower(spec.name));
  }
  c.reply.array(names.size());
  for (const std::string& name : names) c.reply.bulk(name);
}

void make_password(Context& c) {
  int64_t bits = kPasswordBits;
  if (c.args.size() > 3) return c.error(wrong_subcommand(c.args));
  if (c.args.size() == 3) {
    const auto asked = parse_int64(c.args[2]);
    if (!asked) return c.error(errors::kNotInteger);
    bits = *asked;
  }
  if (bits <= 0 || bits > kPasswordBitsMax) {
    return c.error(
        "ERR ACL GENPASS argument must be the number of bits for the output password, a positive "
        "number up to 4096");
  }
  c.reply.bulk(random_hex(static_cast<size_t>(bits + 3) / 4));
}

void dry_run(Context& c) {
  const auto user = acl_of(c).find(c.args[2]);
  if (user == nullptr) {
    return c.error("ERR User '" + std::string(c.args[2].substr(0, 128)) + "' not found");
  }
  const Args line = c.args.subspan(3);
  const CommandSpec* spec = c.executor.commands().find(line);
  if (spec == nullptr || (spec->is_container() && line.size() > 1)) {
    return c.error("ERR Command '" + std::string(line[0].substr(0, 128)) + "' not found");
  }
  if (!spec->has_arity(line)) {
    return c.error("ERR wrong number of arguments for '" + to_lower(spec->name) + "' command");
  }
  const AclDenial denial = user->rules()->check(*spec, line, c.session.db);
  if (denial.what == AclDenial::What::kNothing) return c.reply.ok();
  c.reply.bulk(describe(denial, user->name(), *spec, line, /*names=*/true));
}

void reply_entry(Context& c, const AclLog::Entry& entry) {
  c.reply.map(10);
  c.reply.bulk("count");
  c.reply.integer(entry.count);
  c.reply.bulk("reason");
  c.reply.bulk(entry.reason);
  c.reply.bulk("context");
  c.reply.bulk(entry.context);
  c.reply.bulk("object");
  c.reply.bulk(entry.object);
  c.reply.bulk("username");
  c.reply.bulk(entry.user);
  c.reply.bulk("age-seconds");
  c.reply.number(static_cast<double>(c.now_ms - entry.updated_ms) / 1000);
  c.reply.bulk("client-info");
  c.reply.bulk(entry.client);
  c.reply.bulk("entry-id");
  c.reply.integer(static_cast<int64_t>(entry.id));
  c.reply.bulk("timestamp-created");
  c.reply.integer(entry.created_ms);
  c.reply.bulk("timestamp-last-updated");
  c.reply.integer(entry.updated_ms);
}

void show_log(Context& c) {
  if (c.args.size() > 3) return c.error(wrong_subcommand(c.args));
  int64_t count = kLogEntries;
  if (c.args.size() == 3) {
    if (is_word(c.args[2], "RESET")) {
      acl_of(c).log().clear();
      return c.reply.ok();
    }
    const auto asked = parse_int64(c.args[2]);
    if (!asked) return c.error(errors::kNotInteger);
    count = std::max<int64_t>(*asked, 0);
  }
  const auto entries = acl_of(c).log().latest(static_cast<size_t>(count));
  c.reply.array(entries.size());
  for (const AclLog::Entry& entry : entries) reply_entry(c, entry);
}

void load(Context& c) {
  if (parts_of<AclFamily>(c).config.client.acl_file.empty()) return c.error(kNoFile);
  Acl& acl = acl_of(c);
  const auto before = acl.users();
  if (auto error = acl.load()) return c.error("ERR " + *error);
  std::vector<std::string> gone;
  for (const auto& user : before) {
    if (acl.find(user->name()) == nullptr) gone.push_back(user->name());
  }
  close_clients(c, gone);
  judge_listeners(c, "");
  c.reply.ok();
}

void save_users(Context& c) {
  if (parts_of<AclFamily>(c).config.client.acl_file.empty()) return c.error(kNoFile);
  if (auto error = acl_of(c).save()) {
    return c.error("ERR There was an error trying to save the ACLs: " + *error);
  }
  c.reply.ok();
}

namespace acl_table {

constexpr auto kGroup = CommandGroup::kServer;
constexpr uint32_t kAny = kNoScript | kLoading | kStale;
constexpr uint32_t kOperators = kAny | kAdmin;

// clang-format off
const CommandSpec kRows[] = {
    {"ACL", -2, 0, {}, kGroup, "6.0.0", "Depends on the subcommand",
     "A container for commands about users and what they may do.", "", nullptr},
    {"ACL|CAT", -2, kAny, {}, kGroup, "6.0.0", "O(N) with N the number of commands",
     "Lists the categories of commands, or the commands of one.", "[category]", categories},
    {"ACL|DELUSER", -3, kOperators, {}, kGroup, "6.0.0", "O(N) with N the number of clients",
     "Removes users and closes their connections.", "username [username ...]", delete_users},
    {"ACL|DRYRUN", -4, kOperators, {}, kGroup, "7.0.0", "O(N) with N the number of arguments",
     "Tells whether a user may run a command, without running it.",
     "username command [arg [arg ...]]", dry_run},
    {"ACL|GENPASS", -2, kAny, {}, kGroup, "6.0.0", "O(1)", "Makes a password at random.",
     "[bits]", make_password},
    {"ACL|GETUSER", 3, kOperators, {}, kGroup, "6.0.0", "O(N) with N the number of rules",
     "Shows what a user may do.", "username", get_user},
    {"ACL|LIST", 2, kOperators, {}, kGroup, "6.0.0", "O(N) with N the number of users",
     "Shows all users as rules that make them again.", "", list},
    {"ACL|LOAD", 2, kOperators, {}, kGroup, "6.0.0", "O(N) with N the number of users",
     "Reads the users from the file of client.acl_file.", "", load},
    {"ACL|LOG", -2, kOperators, {}, kGroup, "6.0.0", "O(N) with N the entries shown",
     "Shows what users were refused lately, or forgets it.", "[count | RESET]", show_log},
    {"ACL|SAVE", 2, kOperators, {}, kGroup, "6.0.0", "O(N) with N the number of users",
     "Writes the users to the file of client.acl_file.", "", save_users},
    {"ACL|SETUSER", -3, kOperators, {}, kGroup, "6.0.0",
     "O(N) with N the number of rules", "Makes or changes a user.", "username [rule [rule ...]]",
     set_user},
    {"ACL|USERS", 2, kOperators, {}, kGroup, "6.0.0", "O(N) with N the number of users",
     "Lists the names of the users.", "", users},
    {"ACL|WHOAMI", 2, kAny, {}, kGroup, "6.0.0", "O(1)", "Returns the name of the own user.", "",
     who_am_i},
};
// clang-format on

}  // namespace acl_table
}  // namespace

const std::span<const CommandSpec> kAclCommands{acl_table::kRows};

}  // namespace dyno
