// SPDX-License-Identifier: Apache-2.0
//
// CLIENT: shows and controls connections.
#include <algorithm>

#include "engine/execution/blocking.h"
#include "engine/execution/subcommands.h"
#include "protocol/words.h"
#include "src/acl/acl.h"
#include "src/clients/client_home.h"
#include "src/clients/client_line.h"
#include "src/clients/client_pause.h"
#include "src/clients/client_registry.h"
#include "src/clients/monitors.h"
#include "src/commands/client_filter.h"
#include "src/commands/families.h"
#include "src/commands/sentinel_guard.h"
#include "src/config/config.h"
#include "src/peers/ring_node.h"

namespace dyno {
namespace {

void client_id(Context& c) {
  c.reply.integer(static_cast<int64_t>(client_of(c).id));
}

void client_info(Context& c) {
  Client& client = client_of(c);
  client.publish();
  c.reply.verbatim(client_line(client.facts, c.now_ms) + "\n");
}

void client_list(Context& c) {
  const auto& parts = parts_of<ClientFamily>(c);
  const Args words = c.args.subspan(2);
  const auto is_number = [](std::string_view word) { return parse_int64(word).has_value(); };
  const bool has_ids = words.size() > 1 && is_word(words[0], "ID");
  // Redis' form takes any numbers, and keeps their order.
  const bool has_only_ids = has_ids && std::ranges::all_of(words.subspan(1), is_number);
  ClientFilter filter(c, parts.acl, /*skips_own=*/false);
  if (const std::string error = filter.read(has_only_ids ? Args() : words); !error.empty()) {
    const bool is_of_id = has_ids && (!is_number(words[1]) || error == errors::kSyntax);
    return c.error(is_of_id ? "ERR Invalid client ID" : error);
  }
  client_of(c).publish();
  std::string text;
  auto add_line = [&](const ClientFacts& facts, ClientHome&) {
    if (filter.matches(facts)) text += client_line(facts, c.now_ms) + "\n";
  };
  if (!has_only_ids) parts.clients.for_each(add_line);
  for (const std::string_view id : has_only_ids ? words.subspan(1) : Args()) {
    parts.clients.with(static_cast<uint64_t>(*parse_int64(id)), add_line);
  }
  c.reply.verbatim(text);
}

// Valkey ignores those that it does not know. Dyno has no use for the one that it knows.
void client_capa(Context& c) {
  for (const std::string_view word : c.args.subspan(2)) {
    if (is_word(word, "REDIRECT")) client_of(c).facts.takes_redirects = true;
  }
  c.reply.ok();
}

void client_getname(Context& c) {
  const std::string& name = client_of(c).name;
  name.empty() ? c.reply.null() : c.reply.bulk(name);
}

void client_setname(Context& c) {
  if (!is_one_word(c.args[2])) {
    return c.error(kBadClientName);
  }
  Client& client = client_of(c);
  client.name = c.args[2];
  client.publish_texts();
  c.reply.ok();
}

void client_setinfo(Context& c) {
  Client& client = client_of(c);
  std::string* target = nullptr;
  if (is_word(c.args[2], "LIB-NAME")) target = &client.library_name;
  if (is_word(c.args[2], "LIB-VER")) target = &client.library_version;
  if (target == nullptr) {
    return c.error("ERR Unrecognized option '" + std::string(c.args[2].substr(0, 128)) + "'");
  }
  if (!is_one_word(c.args[3])) {
    return c.error("ERR " + std::string(c.args[2]) +
                   " cannot contain spaces, newlines or special characters.");
  }
  *target = c.args[3];
  if (target == &client.library_name) client.resends.note_library(client.library_name);
  client.publish_texts();
  c.reply.ok();
}

void client_kill(Context& c) {
  if (refuses_sentinel(c, parts_of<ClientFamily>(c).config)) return;
  Client& client = client_of(c);
  const bool old_form = c.args.size() == 3;
  const std::string_view by_address[] = {"ADDR", c.args[2]};
  ClientFilter filter(c, parts_of<ClientFamily>(c).acl, /*skips_own=*/!old_form);
  const std::string error = filter.read(old_form ? Args(by_address) : c.args.subspan(2));
  if (!error.empty()) return c.error(error);
  client.publish();
  int64_t killed = 0;
  parts_of<ClientFamily>(c).clients.for_each([&](const ClientFacts& facts, ClientHome& thread) {
    if (!filter.matches(facts)) return;
    if (facts.id == client.id) {
      client.close_after_reply = true;
    } else {
      thread.kill(facts);
    }
    ++killed;
  });
  if (!old_form) return c.reply.integer(killed);
  killed > 0 ? c.reply.ok() : c.error("ERR No such client");
}

void client_pause(Context& c) {
  bool all = true;
  if (c.args.size() == 4) {
    all = is_word(c.args[3], "ALL");
    if (!all && !is_word(c.args[3], "WRITE")) {
      return c.error("ERR CLIENT PAUSE mode must be WRITE or ALL");
    }
  } else if (c.args.size() != 3) {
    return c.error(wrong_subcommand(c.args));
  }
  int64_t timeout_ms = 0;
  if (!read_timeout_ms(c, c.args[2], &timeout_ms)) return;
  parts_of<ClientFamily>(c).pause.begin(c.now_ms + timeout_ms, all);
  c.reply.ok();
}

void client_unpause(Context& c) {
  parts_of<ClientFamily>(c).pause.end();
  c.reply.ok();
}

void client_reply(Context& c) {
  Client& client = client_of(c);
  if (is_word(c.args[2], "ON")) {
    client.reply_mode = ReplyMode::kOn;
    c.reply.ok();
  } else if (is_word(c.args[2], "OFF")) {
    client.reply_mode = ReplyMode::kOff;
  } else if (is_word(c.args[2], "SKIP")) {
    if (client.reply_mode != ReplyMode::kOff) client.reply_mode = ReplyMode::kSkipNext;
  } else {
    c.error(errors::kSyntax);
  }
}

void client_unblock(Context& c) {
  auto id = parse_int64(c.args[2]);
  bool error = false;
  if (c.args.size() == 4) {
    error = is_word(c.args[3], "ERROR");
    if (!error && !is_word(c.args[3], "TIMEOUT")) {
      return c.error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
    }
  } else if (c.args.size() != 3) {
    return c.error(wrong_subcommand(c.args));
  }
  if (!id) return c.error(errors::kNotInteger);
  const Unblocking how = error ? Unblocking::kError : Unblocking::kTimeout;
  bool blocked = false;
  parts_of<ClientFamily>(c).clients.with(
      static_cast<uint64_t>(*id),
      [&](const ClientFacts& facts, ClientHome& thread) { blocked = thread.unblock(facts, how); });
  c.reply.integer(blocked ? 1 : 0);
}

// Sets `flag` from ON or OFF; otherwise replies with an error.
void set_flag(Context& c, bool* flag) {
  if (is_word(c.args[2], "ON")) {
    *flag = true;
  } else if (is_word(c.args[2], "OFF")) {
    *flag = false;
  } else {
    return c.error(errors::kSyntax);
  }
  c.reply.ok();
}

void client_no_evict(Context& c) {
  set_flag(c, &c.session.no_evict);
}
void client_no_touch(Context& c) {
  set_flag(c, &c.session.no_touch);
}

// Sets this connection's levels, which replace the configuration's.
void set_client_level(Context& c, std::string_view name, bool of_reads, bool of_writes) {
  auto level = parse_level(name);
  if (!level && !is_word(name, "DEFAULT")) {
    return c.error(
        "ERR expected DC_ONE, DC_PRIMARY, DC_QUORUM, DC_SAFE_QUORUM, DC_EACH_SAFE_QUORUM or "
        "DEFAULT");
  }
  if (of_reads) client_of(c).read_level = level;
  if (of_writes) client_of(c).write_level = level;
  c.reply.ok();
}

void client_consistency(Context& c) {
  const bool read = is_word(c.args[2], "READ");
  if (!read && !is_word(c.args[2], "WRITE")) return c.error(errors::kSyntax);
  set_client_level(c, c.args[3], read, !read);
}

void conn_consistency(Context& c) {
  set_client_level(c, c.args[1], /*of_reads=*/true, /*of_writes=*/true);
}

void monitor(Context& c) {
  Client& client = client_of(c);
  if (c.in_exec) return c.error("ERR MONITOR isn't allowed for DENY BLOCKING client");
  if (!client.monitor) {
    client.monitor = true;
    parts_of<ClientFamily>(c).monitors.add(client.id, *client.thread);
  }
  c.reply.ok();
}

namespace client_table {

constexpr auto kGroup = CommandGroup::kConnection;
constexpr uint32_t kPlain = kNoScript | kLoading | kStale | kConnection;
constexpr uint32_t kPower = kAdmin | kPlain | kDangerous;

constexpr std::string_view kFilterSyntax =
    "[ID client-id [client-id ...]] [TYPE <NORMAL | MASTER | REPLICA | PUBSUB>] [USER username] "
    "[ADDR ip:port] [LADDR ip:port] [SKIPME <YES | NO>] [MAXAGE maxage] [NAME name] [IDLE idle] "
    "[FLAGS flags] [LIB-NAME lib-name] [LIB-VER lib-ver] [DB db] [CAPA capa] [IP ip]";

// clang-format off
const CommandSpec kRows[] = {
    {"CLIENT", -2, 0, {}, kGroup, "2.4.0", "Depends on the subcommand.",
     "Commands about client connections.", "", nullptr},
    {"CLIENT|ID", 2, kPlain, {}, kGroup, "5.0.0", "O(1)", "Returns the connection's own id.", "",
     client_id},
    {"CLIENT|INFO", 2, kPlain, {}, kGroup, "6.2.0", "O(1)",
     "Returns what is known of the connection itself.", "", client_info},
    {"CLIENT|LIST", -2, kPower, {}, kGroup, "2.4.0", "O(N) with N the number of clients",
     "Lists the open connections. NOT- before a filter, as in NOT-TYPE, inverts it.",
     kFilterSyntax, client_list},
    {"CLIENT|CAPA", -3, kPlain, {}, kGroup, "8.0.0", "O(1)",
     "Tells what the client's library can handle. A command of Valkey.",
     "capability [capability ...]", client_capa},
    {"CLIENT|GETNAME", 2, kPlain, {}, kGroup, "2.6.9", "O(1)", "Returns the connection's name.", "",
     client_getname},
    {"CLIENT|SETNAME", 3, kPlain, {}, kGroup, "2.6.9", "O(1)", "Sets the connection's name.",
     "connection-name", client_setname},
    {"CLIENT|SETINFO", 4, kPlain, {}, kGroup, "7.2.0", "O(1)",
     "Sets the name or version of the client's library.", "<LIB-NAME libname | LIB-VER libver>",
     client_setinfo},
    {"CLIENT|KILL", -3, kPower, {}, kGroup, "2.4.0", "O(N) with N the number of clients",
     "Closes connections, by the filters of CLIENT LIST or by an address alone.", kFilterSyntax,
     client_kill},
    {"CLIENT|PAUSE", -3, kPower, {}, kGroup, "3.0.0", "O(1)", "Holds commands back for a while.",
     "timeout [WRITE | ALL]", client_pause},
    {"CLIENT|UNPAUSE", 2, kPower, {}, kGroup, "6.2.0", "O(N) with N the number of held clients",
     "Lets held commands go on.", "", client_unpause},
    {"CLIENT|REPLY", 3, kPlain, {}, kGroup, "3.2.0", "O(1)",
     "Says whether the connection wants replies.", "<ON | OFF | SKIP>", client_reply},
    {"CLIENT|UNBLOCK", -3, kPower, {}, kGroup, "5.0.0", "O(1)",
     "Ends another client's blocking command.", "client-id [TIMEOUT | ERROR]", client_unblock},
    {"CLIENT|NO-EVICT", 3, kPower, {}, kGroup, "7.0.0", "O(1)",
     "Exempts the connection from eviction of clients.", "<ON | OFF>", client_no_evict},
    {"CLIENT|NO-TOUCH", 3, kPlain, {}, kGroup, "7.2.0", "O(1)",
     "Keeps the connection's commands from counting as use.", "<ON | OFF>", client_no_touch},
    {"CLIENT|CONSISTENCY", 4, kPlain, {}, kGroup, "7.2.0", "O(1)",
     "Sets the consistency level of the connection's reads or writes.",
     "<READ | WRITE> <DC_ONE | DC_PRIMARY | DC_QUORUM | DC_SAFE_QUORUM | DC_EACH_SAFE_QUORUM | "
     "DEFAULT>",
     client_consistency},
    {"DYNO_CONFIG:CONN_CONSISTENCY", 2, kPlain, {}, kGroup, "7.2.0", "O(1)",
     "Sets the consistency level of the connection's reads and writes, as in Dynomite.", "level",
     conn_consistency},
    {"MONITOR", 1, kAdmin | kNoScript | kLoading | kStale | kDangerous, {}, CommandGroup::kServer,
     "1.0.0", "O(1)", "Shows every command that the server runs, as it runs.", "", monitor},
};
// clang-format on

}  // namespace client_table
}  // namespace

const std::span<const CommandSpec> kClientCommands{client_table::kRows};

}  // namespace dyno
