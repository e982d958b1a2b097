// SPDX-License-Identifier: Apache-2.0
//
// Transactions of a ring. Commands are queued on the node where the client is connected. EXEC needs
// one owner for all their keys: if that is this node, the transaction runs here; otherwise it is
// forwarded as a whole.
//
// WATCH of a key that another node owns stores the key's version there. EXEC sends it along, and
// the owner runs nothing if the key's version has changed.
//
// Unlike in Redis, a WATCH may fail for a moment, and some clients do not look at its reply. So
// EXEC then refuses a transaction on that key. Others run: a pool may have passed the connection
// on.
#include <algorithm>
#include <mutex>
#include <utility>

#include "engine/execution/blocking.h"
#include "engine/replica/key_export.h"
#include "protocol/number.h"
#include "src/acl/acl.h"
#include "src/peers/request_text.h"
#include "src/peers/ring_node.h"
#include "src/routing/ring_gate.h"

namespace dyno {
namespace {

// What the texts of scripts and libraries may add to a transaction.
constexpr size_t kScriptBytesMax = size_t{64} << 20;
// Each key of a WATCH is a request to its owner.
constexpr size_t kWatchKeysMax = 4096;

// The command only concerns the node or the connection that it is sent to. AUTH refuses this
// itself.
bool is_of_node(const QueuedCommand& queued) {
  const std::string_view name = queued.spec->name;
  const bool is_anywhere = name == "SELECT" || name == "PING" || name == "ECHO" || name == "AUTH";
  // A script that is loaded elsewhere is learnt here too: see append_for_others().
  const bool is_of_scripts =
      name.starts_with("FUNCTION") || (name.starts_with("SCRIPT") && name != "SCRIPT|LOAD");
  return (queued.spec->flags & kAdmin) != 0 || is_of_scripts || name == "ACL|WHOAMI" ||
         name == "LASTSAVE" || (queued.spec->group == CommandGroup::kConnection && !is_anywhere);
}

bool runs_script(const QueuedCommand& queued) {
  return (queued.spec->flags & kRunsScript) != 0;
}

// The user's rules may have changed since the command was queued.
bool is_allowed(const Client& client, const QueuedCommand& queued) {
  return !is_limited(client) || client.permissions->allows(*queued.spec, queued.args);
}

// The database that a SELECT names, if this node has it.
std::optional<int> selected_db(const RingContext& context, const QueuedCommand& select) {
  const int64_t count =
      context.keyspace.is_redis_cluster() ? 1 : int64_t{context.executor.limits().databases};
  const auto db = parse_int64(select.args[1]);
  return db && *db >= 0 && *db < count ? std::optional(static_cast<int>(*db)) : std::nullopt;
}

// The first version of a key counts.
void add_watch(Client& client, int db, const std::string& name, RemoteWatch version) {
  if (client.remote_watches.try_emplace({db, name}, version).second) {
    client.watched_bytes += kWatchBytes + name.size();
  }
}

void add_failed_watch(Client& client, int db, const std::string& name) {
  if (client.failed_watches.emplace(db, name).second)
    client.watched_bytes += kWatchBytes + name.size();
}

void forget_failed_watch(Client& client, std::string_view name) {
  if (client.failed_watches.empty()) return;
  if (client.failed_watches.erase({client.db, std::string(name)}) == 0) return;
  client.watched_bytes -= std::min(client.watched_bytes, kWatchBytes + name.size());
}

bool lacks_watch(const Client& client, std::span<const RequestKey> keys) {
  return !client.failed_watches.empty() && std::ranges::any_of(keys, [&](const RequestKey& key) {
    return client.failed_watches.contains({key.db, key.name});
  });
}

}  // namespace

// The command concerns all keys.
bool RingGate::is_wide(const QueuedCommand& queued) const {
  const Special special = special_of(*queued.spec);
  if (special == Special::kSort) return queued.spec->locks_all(queued.args);
  return special != Special::kNone && special != Special::kForgetsWatches &&
         special != Special::kExec && special != Special::kElementScan &&
         special != Special::kWait && special != Special::kWaitForDisks &&
         queued.spec->group != CommandGroup::kPubSub;
}

bool RingGate::append_transaction(const Client& client, std::string* out) const {
  SentScripts sent;
  std::vector<int> indexes;
  append_request(out, {"MULTI"});
  for (const QueuedCommand& queued : client.queue) {
    // This node decides how many databases its clients have: see select().
    const auto index = queued.spec->name == "SELECT" ? parse_int64(queued.args[1]) : std::nullopt;
    if (index && std::in_range<int32_t>(*index) && !selected_db(node_.context(), queued)) {
      append_request(out, {"SELECT", "-1"});
      continue;
    }
    // With a wrong number of keys, EVAL fails before it learns its script.
    indexes.clear();
    const bool learns =
        runs_script(queued) && CommandTable::key_indexes(*queued.spec, queued.args, &indexes);
    append_for_others(out, queued.args, learns ? &sent : nullptr);
    if (out->size() > client.queue_bytes + kScriptBytesMax) return false;
  }
  append_request(out, {"EXEC"});
  return true;
}

// Collects the keys that a transaction touches, and the database that it leaves selected. Returns
// why it cannot run on a ring; empty if it can.
std::string RingGate::exec_keys(const Client& client, Asked* asked, int* db) const {
  const Keyspace& keyspace = node_.context().keyspace;
  *db = client.db;
  std::vector<int> indexes;
  std::vector<Token> tokens;
  for (const QueuedCommand& queued : client.queue) {
    // The owner checks all other commands again, but gets any script as EVAL.
    if (runs_script(queued) && !is_allowed(client, queued)) {
      return permission_error(client, *queued.spec, queued.args, Permissions::When::kInExec);
    }
    Special special = special_of(*queued.spec);
    if (is_wide(queued) && (rack_.size() > 1 || special == Special::kSwap)) {
      return std::string(queued.spec->name) + " needs other nodes";
    }
    // SORT has a key, by which it finds another rack.
    const bool runs_here = is_wide(queued) && special != Special::kSort;
    if (runs_here && !may_ask(node_.self(), special == Special::kFlush)) {
      return "a node of this rack is away";
    }
    asked->write = asked->write || !only_reads(*queued.spec);
    if (queued.spec->name == "SELECT" && is_allowed(client, queued)) {
      *db = selected_db(node_.context(), queued).value_or(*db);
    }
    if (lacks_value(*queued.spec, queued.args)) continue;
    indexes.clear();
    if (!CommandTable::key_indexes(*queued.spec, queued.args, &indexes)) continue;
    tokens.clear();
    for (int at : indexes)
      tokens.push_back(keyspace.hash(queued.args[static_cast<size_t>(at)]).token);
    add_keys(*queued.spec, queued.args, indexes, tokens, *db, asked);
  }
  if (lacks_watch(client, asked->keys)) return "the WATCH of one of its keys has failed";
  asked->only_reads = !asked->write;
  // It runs where writes of the watched keys run, unless its reads would lose their quorum.
  const bool watches = !client.watched.empty() || !client.remote_watches.empty();
  asked->write |= watches && (asked->keys.empty() || may_read_as_write(client));
  for (const WatchedKey& watched : client.watched) {
    asked->keys.push_back(
        {static_cast<uint8_t>(watched.db), watched.key, keyspace.hash(watched.key).token});
  }
  for (const auto& [key, watched] : client.remote_watches) {
    const auto key_db = static_cast<uint8_t>(key.first);
    asked->keys.push_back({key_db, key.second, keyspace.hash(key.second).token});
    asked->facts.watched.push_back({key_db, {watched.low, watched.high}, key.second});
  }
  const auto fits = [&] { return asked->keys.size() <= Coordinator::kCompareKeysMax; };
  if (asked->write || !needs_quorum(client, false) || fits()) return "";
  name_once(&asked->keys);
  return fits() ? "" : "a read at a quorum level takes at most 65536 keys";
}

// Why no other node can run the transaction; empty if one can.
std::string RingGate::why_only_here(const Client& client, const Asked& asked) const {
  // To clients of Redis Cluster, each node shows the keys of other slots.
  const bool keys_differ = has_divided_rack() || node_.context().keyspace.is_redis_cluster();
  for (const QueuedCommand& queued : client.queue) {
    const std::string_view name = queued.spec->name;
    if (is_of_node(queued)) {
      return std::string(name) + " is for this node and connection, and the ring runs the rest";
    }
    if (keys_differ && asked.facts.only_node == kNoNode && is_wide(queued)) {
      return std::string(name) + " needs other nodes";
    }
  }
  return "";
}

RingGate::Then RingGate::selecting(uint64_t client, Place place, int db) {
  return [this, client, place, db](std::string reply) {
    const bool has_run = reply.starts_with('*') && !is_null_reply(reply);
    Client* found = thread_.find_client(client);
    if (has_run && found != nullptr) found->db = db;
    settle(client, place, std::move(reply));
  };
}

// A quorum read runs in another session, which gets the versions as RING WATCH gives them. False:
// one of the keys has changed already.
bool RingGate::pass_watches(const Client& client, Asked* asked) const {
  Replica& replica = node_.replica();
  Keyspace& keyspace = replica.keyspace();
  for (const auto& [db, name] : client.watched) {
    const std::lock_guard lock(keyspace.slot(keyspace.hash(name).slot()).lock);
    const Version version{key_version(replica, db, name).low, replica.clock().last()};
    asked->facts.watched.push_back({static_cast<uint8_t>(db), version, name});
  }
  return !client.watch->touched.load();
}

RingGate::Take RingGate::take_exec(Client& client) {
  if (!client.in_multi || client.multi_failed) {
    if (client.in_multi) client.forget_remote_watches();
    return Take::kHere;
  }
  Executor& executor = node_.context().executor;
  auto leave = [&] {
    executor.end_multi(client);
    client.forget_remote_watches();
  };
  auto discard = [&](const std::string& why) {
    leave();
    return refuse(client, "EXECABORT Transaction discarded because of: " + why);
  };
  Asked asked;
  asked.facts = facts_of(client);
  asked.facts.is_transaction = true;
  asked.facts.user = Acl::describe_for(client);
  int db = 0;
  if (const std::string why = exec_keys(client, &asked, &db); !why.empty()) return discard(why);
  client.failed_watches.clear();  // The executor, which may run it, knows nothing of them.
  const bool has_all_keys =
      std::ranges::any_of(client.queue, [this](const auto& queued) { return is_wide(queued); });
  asked.level = level_of(client, asked.write);
  if (asked.only_reads && may_read_as_write(client) && needs_quorum(client, true)) {
    asked.level = std::max(asked.level, level_of(client, false));
  }
  const bool has_script = std::ranges::any_of(client.queue, runs_script);
  if (has_script) client.script_reach = script_reach(client, asked.write);
  if (asked.keys.empty() && has_script && !has_all_keys &&
      std::ranges::none_of(client.queue, is_of_node)) {
    if (auto key = key_for_scripts(client, asked.write)) asked.keys.push_back(std::move(*key));
  }
  if (asked.keys.empty()) {
    // A flush is a write without keys.
    if (!has_all_keys || !asked.write || !needs_quorum(client, true)) return Take::kHere;
    address(node_.self(), client, &asked);
  }
  std::vector<Token> tokens;
  for (const RequestKey& key : asked.keys) tokens.push_back(key.token);
  Plan plan = plan_of(tokens, asked.write, false, asked.level);
  bool is_here = plan.kind == Plan::Kind::kLocal;
  if (is_here && client.remote_watches.empty()) return Take::kHere;
  if (plan.kind == Plan::Kind::kRefuse) {
    leave();
    settle(client.id, add_place(client, asked.write, tokens), std::move(plan.refusal));
    return Take::kTaken;
  }
  if (const std::string why = is_here ? "" : why_only_here(client, asked); !why.empty())
    return discard(why);
  if (!append_transaction(client, &asked.command)) {
    return discard("the ring would have to carry more than 64 MiB of scripts and libraries");
  }
  Place place = add_place(client, asked.write, tokens);
  // The keys were watched at one owner, and the transaction would run at another: whether they have
  // changed is unknown.
  if (is_here || (!client.watched.empty() && (asked.write || !pass_watches(client, &asked)))) {
    leave();
    settle(client.id, place, client.protocol == 3 ? "_\r\n" : "*-1\r\n");
    return Take::kTaken;
  }
  // The rest of the client's pipeline comes after a FLUSHDB or a script in the transaction,
  // whatever its keys, and is meant for the database that SELECT chooses there.
  const bool reaches_keys = has_script && asked.facts.scripts_reach_keys;
  if (db != client.db || has_all_keys || reaches_keys) (void)park(client, 0);
  leave();
  begin(client.id, place, std::move(asked),
        db == client.db ? Then() : selecting(client.id, place, db));
  return Take::kTaken;
}

// Some reads would lose their quorum: a write does not ask other data centers, and one at DC_ONE
// asks nobody.
bool RingGate::may_read_as_write(const Client& client) const {
  return !needs_quorum(client, false) ||
         (needs_quorum(client, true) && level_of(client, false) != Level::kDcEachSafeQuorum);
}

// A read must not be older than the watched version, so it runs where the transaction will. Those
// that may not, see that version anyway.
RingGate::Route RingGate::route_after_watch(const Client& client,
                                            std::span<const Token> tokens) const {
  const Level read = level_of(client, false);
  const Level write = level_of(client, true);
  if (may_read_as_write(client) && !client.remote_watches.empty())
    return {true, std::max(read, write)};
  if (needs_quorum(client, true)) return {false, read};
  const auto is_unseen = [&](Token token) { return is_watched_without_reads(client, token); };
  return std::ranges::any_of(tokens, is_unseen) ? Route{true, write} : Route{false, read};
}

// Whether the client watches a key of the token at an owner that runs writes, but no reads.
bool RingGate::is_watched_without_reads(const Client& client, Token token) const {
  const Topology& topology = node_.topology();
  const NodeIndex owner = topology.owner(topology.node(node_.self()).rack_number, token);
  if (may_ask(owner, /*write=*/false) || !may_ask(owner, /*write=*/true)) return false;
  const auto has_token = [&](std::string_view name) {
    return node_.context().keyspace.hash(name).token == token;
  };
  return std::ranges::any_of(client.watched, has_token, &WatchedKey::key) ||
         std::ranges::any_of(client.remote_watches,
                             [&](const auto& watch) { return has_token(watch.first.second); });
}

RingGate::Take RingGate::take_watch(Client& client, Args args) {
  std::vector<Token> tokens;
  for (std::string_view name : args.subspan(1)) {
    tokens.push_back(node_.context().keyspace.hash(name).token);
    forget_failed_watch(client, name);
  }
  Level level = level_of(client, true);
  if (lane_.plan(tokens, true, false, level).kind == Plan::Kind::kLocal) return Take::kHere;
  if (tokens.size() > kWatchKeysMax) {
    return refuse(client, "ERR WATCH takes at most 4096 keys at once when it needs other nodes");
  }
  Place place = add_place(client, false, tokens);
  // Later reads must be newer than the version.
  (void)park(client, 0);
  const std::vector<std::string> names(args.begin() + 1, args.end());
  std::vector<Asked> questions(names.size());
  for (size_t i = 0; i < names.size(); ++i) {
    Asked& asked = questions[i];
    asked.keys.push_back({static_cast<uint8_t>(client.db), names[i], tokens[i]});
    append_request(&asked.command, {"RING", "WATCH", names[i]});
    asked.facts = facts_of(client);
    asked.level = level;
    // As a write, it goes to the node that will run the transaction.
    asked.write = asked.only_reads = true;
  }
  ask_all(client.id, place, std::move(questions),
          [this, place, names, db = client.db, id = client.id](const auto& replies) {
            Client* watcher = thread_.find_client(id);
            std::string reply = "+OK\r\n";
            for (size_t i = 0; i < names.size(); ++i) {
              const auto bulk = bulk_of_reply(replies[i]);
              const size_t space = bulk ? bulk->find(' ') : std::string_view::npos;
              if (watcher == nullptr || space == std::string_view::npos) {
                reply = replies[i];
                if (watcher != nullptr) add_failed_watch(*watcher, db, names[i]);
                continue;
              }
              const auto low = parse_uint64(bulk->substr(0, space));
              const auto high = parse_uint64(bulk->substr(space + 1));
              if (low && high) add_watch(*watcher, db, names[i], {*low, *high});
            }
            settle(id, place, reply);
          });
  return Take::kTaken;
}

}  // namespace dyno
