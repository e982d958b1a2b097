// SPDX-License-Identifier: Apache-2.0
//
// Commands about the connection itself: greeting, authentication, protocol, database.
#include "protocol/redis_version.h"
#include "protocol/words.h"
#include "src/acl/acl.h"
#include "src/clients/channels.h"
#include "src/clients/client_log.h"
#include "src/clients/monitors.h"
#include "src/clients/tracking.h"
#include "src/commands/families.h"
#include "src/commands/modules.h"
#include "src/config/config.h"
#include "src/peers/ring_node.h"
#include "src/server/sentinel.h"
#include "src/stats/audit_log.h"
#include "src/stats/log.h"

namespace dyno {
namespace {

void ping(Context& c) {
  if (c.args.size() > 2) {
    return c.error("ERR wrong number of arguments for 'ping' command");
  }
  const RingNode* ring = parts_of<ConnectionFamily>(c).ring;
  if (ring != nullptr && !c.in_exec && ring->is_loading()) return c.error(kLoadingError);
  const std::string_view message = c.args.size() == 2 ? c.args[1] : "";
  if (c.session.is_restricted()) {
    // Subscribers expect everything in the form of a message.
    c.reply.array(2);
    c.reply.bulk("pong");
    return c.reply.bulk(message);
  }
  c.args.size() == 2 ? c.reply.bulk(message) : c.reply.simple("PONG");
}

void echo(Context& c) {
  c.reply.bulk(c.args[1]);
}

void quit(Context& c) {
  c.session.close_after_reply = true;
  c.reply.ok();
}

void select(Context& c) {
  auto db = read_int(c, c.args[1]);
  if (!db) return;
  if (*db != 0 && c.keyspace.is_redis_cluster()) {
    return c.error("ERR SELECT is not allowed in cluster mode");
  }
  // The client's own node has checked a forwarded SELECT, and relies on its success.
  const bool is_checked =
      c.session.is_forwarded && !c.in_script && *db >= 0 && *db < kDatabaseCount;
  const std::string refusal = is_checked ? "" : c.executor.refuse_database(*db);
  if (!refusal.empty()) return c.error(refusal);
  c.session.db = *db;
  c.reply.ok();
}

// Authenticates the session; false after an error reply.
bool authenticate(Context& c, std::string_view user, std::string_view password) {
  Client& client = client_of(c);
  const auto& parts = parts_of<ConnectionFamily>(c);
  if (client.facts.fd < 0) {
    // On this node the client has no connection, and the users may differ.
    c.error("ERR the user cannot change in a transaction that another node runs");
    return false;
  }
  if (parts.acl.doubts(user)) {
    AuditLog(parts.log).write({.action = "AUTH",
                               .user = std::string(user),
                               .from = client.facts.monitored_as(),
                               .outcome = AuditOutcome::kFailed});
    c.error(
        "LOADING no other node has told this one yet which users are valid; see "
        "ring.trust_own_users");
    return false;
  }
  std::shared_ptr<const AclUser> known = parts.acl.find(user);
  if (known != nullptr && known->rules()->accepts(password)) {
    if (!client.share.join(known->load())) {
      c.error(kTooManyOfUser);
      return false;
    }
    client.authenticated = true;
    log_in(client, std::move(known));
    return true;
  }
  parts.acl.log().add_failed_login(client, user);
  parts.client_log.counts().auth_failures.fetch_add(1, std::memory_order_relaxed);
  if (parts.client_log.may_warn_of_stranger()) {
    parts.log.write(LogLevel::kWarning, "authentication failed",
                    {{"client", client.facts.address}, {"user", std::string(user.substr(0, 64))}});
  }
  c.error("WRONGPASS invalid username-password pair or user is disabled.");
  return false;
}

void auth(Context& c) {
  if (c.args.size() > 3) return c.error(errors::kSyntax);
  const auto& parts = parts_of<ConnectionFamily>(c);
  if (c.args.size() == 2 && parts.acl.default_user()->rules()->needs_no_password) {
    return c.error(
        "ERR AUTH <password> called without any password configured for the default user. Are you "
        "sure your configuration is correct?");
  }
  std::string_view user = c.args.size() == 3 ? c.args[1] : "default";
  if (authenticate(c, user, c.args.back())) c.reply.ok();
}

struct HelloOptions {
  std::optional<std::string_view> name;
  std::optional<std::pair<std::string_view, std::string_view>> credentials;
};

bool read_hello_options(Context& c, HelloOptions* options) {
  for (size_t i = 2; i < c.args.size(); ++i) {
    size_t left = c.args.size() - i - 1;
    if (is_word(c.args[i], "AUTH") && left >= 2) {
      options->credentials = {c.args[i + 1], c.args[i + 2]};
      i += 2;
    } else if (is_word(c.args[i], "SETNAME") && left >= 1) {
      options->name = c.args[++i];
      if (!is_one_word(*options->name)) {
        c.error(kBadClientName);
        return false;
      }
    } else {
      c.error("ERR Syntax error in HELLO option '" + std::string(c.args[i].substr(0, 128)) + "'");
      return false;
    }
  }
  return true;
}

void hello(Context& c) {
  Client& client = client_of(c);
  int version = client.protocol;
  if (c.args.size() >= 2) {
    auto asked = parse_int64(c.args[1]);
    if (!asked) return c.error("ERR Protocol version is not an integer or out of range");
    if (*asked < 2 || *asked > 3) return c.error("NOPROTO unsupported protocol version");
    version = static_cast<int>(*asked);
  }
  HelloOptions options;
  if (!read_hello_options(c, &options)) return;
  if (options.credentials &&
      !authenticate(c, options.credentials->first, options.credentials->second)) {
    return;
  }
  if (!client.authenticated) {
    return c.error(
        "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO "
        "<proto> AUTH <user> <pass> option can be used to authenticate the client and select the "
        "RESP "
        "protocol version at the same time");
  }
  if (options.name) {
    client.name = *options.name;
    client.publish_texts();
  }
  client.protocol = version;
  c.reply.set_version(version);
  const bool is_sentinel = client.is_at_sentinel_port;
  c.reply.map(is_sentinel ? 6 : 7);
  c.reply.bulk("server");
  c.reply.bulk("redis");
  c.reply.bulk("version");
  c.reply.bulk(announced_redis_version());
  c.reply.bulk("proto");
  c.reply.integer(version);
  c.reply.bulk("id");
  c.reply.integer(static_cast<int64_t>(client.id));
  c.reply.bulk("mode");
  const auto& parts = parts_of<ConnectionFamily>(c);
  const bool is_cluster = parts.config.ring.redis_cluster;
  c.reply.bulk(is_sentinel ? "sentinel" : is_cluster ? "cluster" : "standalone");
  if (!is_sentinel) {
    const bool is_replica =
        !parts.config.import.source.empty() || parts.sentinel.followed().has_value();
    c.reply.bulk("role");
    c.reply.bulk(is_replica ? "replica" : "master");
  }
  c.reply.bulk("modules");
  reply_modules(c.reply);
}

void reset(Context& c) {
  Client& client = client_of(c);
  c.executor.end_multi(client);
  if (client.monitor) {
    client.monitor = false;
    parts_of<ConnectionFamily>(c).monitors.remove(client.id);
  }
  parts_of<ConnectionFamily>(c).channels.unsubscribe_all(client);
  parts_of<ConnectionFamily>(c).tracking.stop(client);
  client.db = 0;
  client.name.clear();
  client.fieldsets.reset();
  client.protocol = 2;
  if (client.reply_mode != ReplyMode::kSkipThis) client.reply_mode = ReplyMode::kOn;
  client.no_touch = false;
  client.no_evict = false;
  client.facts.reads_at_replicas = false;
  client.read_level.reset();
  client.write_level.reset();
  client.authenticated = !parts_of<ConnectionFamily>(c).acl.requires_password();
  client.share.leave();
  log_in(client, parts_of<ConnectionFamily>(c).acl.default_user());
  client.publish_texts();
  c.reply.set_version(2);
  c.reply.simple("RESET");
}

namespace connection_table {

constexpr auto kGroup = CommandGroup::kConnection;
constexpr uint32_t kAnytime = kNoScript | kLoading | kStale | kFast | kConnection;

// clang-format off
const CommandSpec kRows[] = {
    {"PING", -1, kFast | kConnection | kWhileSubscribed, {}, kGroup, "1.0.0", "O(1)",
     "Answers PONG, or the message given.", "[message]", ping},
    {"ECHO", 2, kLoading | kStale | kFast | kConnection, {}, kGroup, "1.0.0", "O(1)",
     "Returns the message given.", "message", echo},
    {"QUIT", -1, kAnytime | kNoAuth | kControlsMulti | kWhileSubscribed, {}, kGroup, "1.0.0",
     "O(1)", "Closes the connection after the replies still owed.", "", quit},
    {"SELECT", 2, kLoading | kStale | kFast | kConnection, {}, kGroup, "1.0.0", "O(1)",
     "Changes the database of the connection.", "index", select},
    {"AUTH", -2, kAnytime | kNoAuth, {}, kGroup, "1.0.0", "O(1)", "Authenticates the connection.",
     "[username] password", auth},
    {"HELLO", -1, kAnytime | kNoAuth, {}, kGroup, "6.0.0", "O(1)",
     "Greets the server, chooses the version of the protocol and may authenticate.",
     "[protover [AUTH username password] [SETNAME clientname]]", hello},
    {"RESET", 1, kAnytime | kNoAuth | kControlsMulti | kWhileSubscribed, {}, kGroup, "6.2.0",
     "O(1)", "Puts the connection into the state of a fresh one.", "", reset},
};
// clang-format on

}  // namespace connection_table
}  // namespace

const std::span<const CommandSpec> kConnectionCommands{connection_table::kRows};

}  // namespace dyno
