// SPDX-License-Identifier: Apache-2.0
#include "src/routing/transactions/transaction_router.h"

#include <algorithm>
#include <mutex>
#include <utility>
#include <vector>

#include "engine/commands/exec_conditions.h"
#include "engine/execution/blocking.h"
#include "engine/execution/named_databases.h"
#include "engine/replica/key_export.h"
#include "engine/replica/replica.h"
#include "engine/script/script_keys.h"
#include "engine/search/schema/search_module.h"
#include "engine/types/hash/commands/fieldsets.h"
#include "protocol/number.h"
#include "src/acl/acl.h"
#include "src/peers/serving/request_text.h"
#include "src/routing/scatter/split_command.h"
#include "src/routing/transactions/cross_owner.h"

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
  const bool is_of_indexes =
      name.starts_with("FT.CURSOR") ||
      (queued.spec->group == search::kSearchGroup && (queued.spec->flags & kWrite) != 0);
  return (queued.spec->flags & kAdmin) != 0 || is_of_scripts || is_of_indexes ||
         name == "ACL|WHOAMI" || name.starts_with("HIMPORT|DISCARD") || name == "LASTSAVE" ||
         (queued.spec->group == CommandGroup::kConnection && !is_anywhere);
}

std::string why_not_elsewhere(const QueuedCommand& of_node) {
  return std::string(of_node.spec->name) +
         " is for this node and connection, and the ring runs the rest";
}

// For a transaction that runs in another session: the client gets the fieldsets that it prepares,
// and its commands get their portable names.
void carry_fieldsets(Client& client) {
  for (QueuedCommand& queued : client.queue) {
    if (queued.spec->name == "HIMPORT|PREPARE") {
      auto portable = Fieldsets::portable_name(Args(queued.args).subspan(3));
      if (portable) Fieldsets::of(client).put(queued.args[2], std::move(*portable));
    } else if (client.fieldsets != nullptr && queued.spec->name == "HIMPORT|SET") {
      queued.storage[3] = std::string(client.fieldsets->resolve(queued.args[3]));
      queued.args[3] = queued.storage[3];
    }
  }
}

std::string null_array_for(const Client& client) {
  return client.protocol == 3 ? "_\r\n" : "*-1\r\n";
}

bool runs_script(const QueuedCommand& queued) {
  return (queued.spec->flags & kRunsScript) != 0;
}

// The user's rules may have changed since the command was queued.
bool is_allowed(const Client& client, const QueuedCommand& queued, int db) {
  return !is_limited(client) || client.permissions->allows(*queued.spec, queued.args, db);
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

// The error of a script in a transaction is inside the reply, where ClientReplies does not look.
InFlightRequests::Then noting_script_errors(InFlightRequests::Then then) {
  return [then = std::move(then)](std::string reply) {
    if (reply.find("-ERR Script") != std::string::npos) {
      for (const std::string& each : replies_of_exec(reply)) note_script_error(each);
    }
    then(std::move(reply));
  };
}

bool must_wait_for_writes(const RoutePlanner& planner, Client& client, const RoutedRequest& request,
                          std::span<const Token> tokens) {
  if (request.only_reads || client.pending.open_write() == nullptr) return false;
  return tokens.empty() || !planner.runs_here(tokens, true, request.level) ||
         !planner.follows_here(client, tokens.front());
}

}  // namespace

std::optional<int> TransactionRouter::selected_db(const QueuedCommand& select) const {
  const int64_t count = executor_.database_count();
  const auto db = parse_int64(select.args[1]);
  return db && *db >= 0 && *db < count ? std::optional(static_cast<int>(*db)) : std::nullopt;
}

// This node decides how many databases its clients have: see select().
bool TransactionRouter::selects_too_much(const QueuedCommand& queued) const {
  const std::vector<NamedDatabase> named = named_databases(*queued.spec, queued.args);
  if (queued.spec->name == "SELECT") return !named.empty() && !selected_db(queued);
  // Of the first ones, the node that runs the command words the error.
  const auto is_further = [](const NamedDatabase& each) { return each.db >= kFirstDatabaseCount; };
  return std::ranges::any_of(named, is_further) &&
         !executor_.refuse_databases(*queued.spec, queued.args).empty();
}

bool TransactionRouter::append_transaction(const Client& client, Args exec,
                                           std::string* out) const {
  SentScripts sent;
  std::vector<int> indexes;
  append_request(out, {"MULTI"});
  for (const QueuedCommand& queued : client.queue) {
    if (selects_too_much(queued)) {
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
  append_request(out, {exec.begin(), exec.end()});
  return true;
}

// Collects the keys that a transaction touches, and the database that it leaves selected. Returns
// why it cannot run on a ring; empty if it can.
std::string TransactionRouter::exec_keys(Client& client, Args exec, RoutedRequest* request,
                                         int* db) const {
  *db = client.db;
  std::vector<int> indexes;
  std::vector<Token> tokens;
  for (const QueuedCommand& queued : client.queue) {
    // The owner checks all other commands again, but gets any script as EVAL.
    if (runs_script(queued) && !is_allowed(client, queued, *db)) {
      return permission_error(client, *queued.spec, queued.args, Permissions::When::kInExec, *db);
    }
    Special special = specials_.of(*queued.spec);
    const bool is_for_node = is_wide(queued) && !may_leave_owner(client, queued);
    if (is_for_node && (!planner_.has_all_keys() || special == Special::kSwap)) {
      return std::string(queued.spec->name) + " needs other nodes";
    }
    // SORT has a key, by which it finds another rack.
    const bool runs_here = is_for_node && special != Special::kSort;
    if (runs_here && !planner_.may_ask(ring_.self(), special == Special::kFlush)) {
      return "a node of this rack is away";
    }
    const bool is_pubsub = (queued.spec->flags & kPubSub) != 0;  // See is_read_only().
    request->write = request->write || is_pubsub || queued.spec->writes(queued.args);
    if (queued.spec->name == "SELECT" && is_allowed(client, queued, *db)) {
      *db = selected_db(queued).value_or(*db);
    }
    if (lacks_last_value(*queued.spec, queued.args) || selects_too_much(queued)) continue;
    indexes.clear();
    if (!CommandTable::key_indexes(*queued.spec, queued.args, &indexes)) continue;
    tokens.clear();
    for (int at : indexes)
      tokens.push_back(planner_.token_of(queued.args[static_cast<size_t>(at)]));
    planner_.note_streams(client, *queued.spec, tokens);
    request->add_keys(*queued.spec, queued.args, indexes, tokens, *db);
  }
  for (const ExecCondition& condition :
       ExecCondition::read_all(exec).value_or(std::vector<ExecCondition>())) {
    const std::string_view key = exec[condition.key_at];
    request->keys.push_back(
        {static_cast<DatabaseIndex>(client.db), std::string(key), planner_.token_of(key)});
  }
  if (!client.failed_watches.empty()) return "a WATCH has failed";
  request->only_reads = !request->write;
  // It runs where writes of the watched keys run, unless its reads would lose their quorum.
  request->write |=
      client.watches() && (request->keys.empty() || planner_.may_read_as_write(client));
  for (const WatchedKey& watched : client.watched) {
    request->keys.push_back(
        {static_cast<DatabaseIndex>(watched.db), watched.key, planner_.token_of(watched.key)});
  }
  for (const auto& [key, watched] : client.remote_watches) {
    const auto key_db = static_cast<DatabaseIndex>(key.first);
    request->keys.push_back({key_db, key.second, planner_.token_of(key.second)});
    request->facts.watched.push_back({key_db, {watched.low, watched.high}, key.second});
  }
  const auto fits = [&] { return request->keys.size() <= Coordinator::kCompareKeysMax; };
  if (request->write || !planner_.rule_of(client, false).awaits_other_dcs || fits()) return "";
  name_once(&request->keys);
  return fits() ? "" : "a read at DC_EACH_SAFE_QUORUM takes at most 65536 keys";
}

// Why no other node can run the transaction; empty if one can.
std::string TransactionRouter::why_only_here(const Client& client,
                                             const RoutedRequest& request) const {
  // To clients of Redis Cluster, each node shows the keys of other slots.
  const bool keys_differ = planner_.has_divided_rack() || replica_.keyspace().is_redis_cluster();
  for (const QueuedCommand& queued : client.queue) {
    const std::string_view name = queued.spec->name;
    if (is_of_node(queued)) return why_not_elsewhere(queued);
    if (keys_differ && request.facts.only_node == kNoNode && is_wide(queued)) {
      return std::string(name) + " needs other nodes";
    }
  }
  return "";
}

InFlightRequests::Then TransactionRouter::selecting(uint64_t client, ReplyPlace place, int db) {
  return [this, client, place, db](std::string reply) {
    const bool has_run = reply.starts_with('*') && !is_null_reply(reply);
    Client* found = replies_.find_client(client);
    if (has_run && found != nullptr) found->db = db;
    replies_.settle(client, place, std::move(reply));
  };
}

// A read that is begun runs in another session, which gets the versions as RING WATCH gives them.
// False: one of the keys has changed already.
bool TransactionRouter::pass_watches(const Client& client, RoutedRequest* request) const {
  Keyspace& keyspace = replica_.keyspace();
  for (const auto& [db, name] : client.watched) {
    const std::lock_guard lock(keyspace.slot(keyspace.hash(name).slot()).lock);
    const Version version{key_version(replica_, db, name).low, replica_.clock().last()};
    request->facts.watched.push_back({static_cast<DatabaseIndex>(db), version, name});
  }
  return !client.watch->touched.load();
}

bool TransactionRouter::uses_locks() const {
  return cross_ != nullptr && cross_->is_enabled();
}

bool TransactionRouter::may_leave_owner(const Client& client, const QueuedCommand& queued) const {
  return uses_locks() && cross_->may_leave_owner(client, *queued.spec, queued.args);
}

Take TransactionRouter::take_with_locks(Client& client, Args exec, RoutedRequest request,
                                        std::span<const Token> tokens, int db) {
  const auto of_node = std::ranges::find_if(client.queue, is_of_node);
  if (of_node != client.queue.end()) return discard(client, why_not_elsewhere(*of_node));
  carry_fieldsets(client);
  for (QueuedCommand& queued : client.queue) {
    if (!selects_too_much(queued)) continue;
    for (const NamedDatabase& named : named_databases(*queued.spec, queued.args)) {
      queued.args[named.argument] = "-1";
    }
  }
  const ReplyPlace place = replies_.add_place(client, !request.only_reads, tokens);
  const bool may_use_any = std::ranges::any_of(
      client.queue, [this](const auto& each) { return runs_script(each) || is_wide(each); });
  if (db != client.db || may_use_any) hold_pipeline(client);
  InFlightRequests::Then then = selecting(client.id, place, db);
  if (may_use_any) then = noting_script_errors(std::move(then));
  cross_->run_transaction(client, std::move(request), std::move(then), exec);
  leave_multi(client);
  return Take::kTaken;
}

void TransactionRouter::leave_multi(Client& client) {
  executor_.end_multi(client);
  client.forget_remote_watches();
}

Take TransactionRouter::discard(Client& client, const std::string& why) {
  leave_multi(client);
  return replies_.refuse(client, "EXECABORT Transaction discarded because of: " + why);
}

// A watch does not follow its key to another node, and may miss what another leader has written.
bool TransactionRouter::has_lost_watches(const Client& client) const {
  return client.watch_layout != planner_.topology().document().switched ||
         (!client.watched.empty() && planner_.rule_of(client, true).has_leader() &&
          client.watch_elections != planner_.elections());
}

Take TransactionRouter::take_exec(Client& client, Args exec) {
  if (!client.in_multi || client.multi_failed) {
    if (client.in_multi) client.forget_remote_watches();
    return Take::kHere;
  }
  if (client.watches() && has_lost_watches(client)) {
    leave_multi(client);
    replies_.settle(client.id, replies_.add_place(client, false, {}), null_array_for(client));
    return Take::kTaken;
  }
  RoutedRequest request;
  request.facts = planner_.facts_of(client);
  request.facts.is_transaction = true;
  request.facts.user = Acl::describe_for(client);
  int db = 0;
  if (const std::string why = exec_keys(client, exec, &request, &db); !why.empty())
    return discard(client, why);
  const bool has_all_keys =
      std::ranges::any_of(client.queue, [this](const auto& queued) { return is_wide(queued); });
  request.level = planner_.level_of(client, request.write);
  if (request.only_reads && planner_.may_read_as_write(client) &&
      planner_.needs_quorum(client, true)) {
    request.level = stronger(request.level, planner_.level_of(client, false));
  }
  std::vector<Token> tokens;
  for (const RequestKey& key : request.keys) tokens.push_back(key.token);
  if (must_wait_for_writes(planner_, client, request, tokens)) return park(client);
  if (uses_locks()) {
    const Route route{request.write, request.level};
    const auto leaves = [&](const QueuedCommand& each) { return may_leave_owner(client, each); };
    const auto stays = [&](const QueuedCommand& each) { return is_wide(each) && !leaves(each); };
    if ((cross_->spans_owners(tokens, route) && std::ranges::none_of(client.queue, stays)) ||
        std::ranges::any_of(client.queue, leaves)) {
      return take_with_locks(client, exec, std::move(request), tokens, db);
    }
  }
  const bool has_script = std::ranges::any_of(client.queue, runs_script);
  if (has_script) client.script_reach = planner_.script_reach(client, request.write);
  // Clients of Redis Cluster ask each node for the keys that it shows.
  const bool needs_any_key = has_all_keys ? planner_.rule(request.level).has_one_runner() &&
                                                !planner_.has_divided_rack() &&
                                                !replica_.keyspace().is_redis_cluster()
                                          : has_script;
  if (request.keys.empty() && needs_any_key && std::ranges::none_of(client.queue, is_of_node)) {
    if (auto key = planner_.key_for_scripts(client, request.write))
      request.keys.push_back(std::move(*key));
  }
  if (request.keys.empty()) {
    if (!has_all_keys && !has_script) return Take::kHere;
    return run_here(planner_, client, request.level, {}, request.only_reads);
  }
  if (tokens.empty()) tokens.push_back(request.keys.front().token);
  if (!has_script && !has_all_keys && client.used_streams.has_all(tokens) &&
      std::ranges::none_of(client.queue, is_of_node)) {
    request.level = planner_.level_for_streams(client, request.level);
  }
  Plan plan = planner_.plan_of(tokens, request.write, false, request.level);
  bool is_here = plan.kind == Plan::Kind::kLocal;
  if (is_here && client.remote_watches.empty()) {
    if (has_script || has_all_keys) tokens.clear();
    return run_here(planner_, client, request.level, tokens, request.only_reads);
  }
  if (plan.kind == Plan::Kind::kRefuse) {
    leave_multi(client);
    replies_.settle(client.id, replies_.add_place(client, false, tokens), std::move(plan.refusal));
    return Take::kTaken;
  }
  if (const std::string why = is_here ? "" : why_only_here(client, request); !why.empty())
    return discard(client, why);
  carry_fieldsets(client);
  if (!append_transaction(client, exec, &request.command)) {
    return discard(client,
                   "the ring would have to carry more than 64 MiB of scripts and libraries");
  }
  ReplyPlace place = replies_.add_place(client, request.write, tokens, request.only_reads);
  // The keys were watched at one owner, and the transaction would run at another: whether they have
  // changed is unknown.
  if (is_here || (!client.watched.empty() && (request.write || !pass_watches(client, &request)))) {
    leave_multi(client);
    replies_.settle(client.id, place, null_array_for(client));
    return Take::kTaken;
  }
  // The rest of the client's pipeline comes after a FLUSHDB or a script in the transaction,
  // whatever its keys, and is meant for the database that SELECT chooses there.
  const bool reaches_keys = has_script && request.facts.scripts_reach_keys;
  if (db != client.db || has_all_keys || reaches_keys) hold_pipeline(client);
  leave_multi(client);
  if (has_script) {
    in_flight_.ask(client.id, std::move(request),
                   noting_script_errors(selecting(client.id, place, db)));
  } else if (db == client.db) {
    in_flight_.forward(client.id, place, std::move(request));
  } else {
    in_flight_.ask(client.id, std::move(request), selecting(client.id, place, db));
  }
  return Take::kTaken;
}

Take TransactionRouter::take_watch(Client& client, Args args) {
  if (!client.watches()) client.watch_layout = planner_.topology().document().switched;
  if (client.watched.empty()) client.watch_elections = planner_.elections();
  std::vector<Token> tokens;
  for (std::string_view name : args.subspan(1)) {
    tokens.push_back(planner_.token_of(name));
    forget_failed_watch(client, name);
  }
  Level level = planner_.level_of(client, true);
  if (planner_.runs_here(tokens, true, level)) return Take::kHere;
  if (tokens.size() > kWatchKeysMax) {
    add_failed_watch(client, client.db, std::string(args[1]));
    return replies_.refuse(client,
                           "ERR WATCH takes at most 4096 keys at once when it needs other nodes");
  }
  ReplyPlace place = replies_.add_place(client, false, tokens);
  // Later reads must be newer than the version.
  hold_pipeline(client);
  const std::vector<std::string> names(args.begin() + 1, args.end());
  std::vector<RoutedRequest> questions(names.size());
  for (size_t i = 0; i < names.size(); ++i) {
    RoutedRequest& request = questions[i];
    request.keys.push_back({static_cast<DatabaseIndex>(client.db), names[i], tokens[i]});
    append_request(&request.command, {"RING", "WATCH", names[i]});
    request.facts = planner_.facts_of(client);
    request.level = level;
    // As a write, it goes to the node that will run the transaction.
    request.write = request.only_reads = true;
  }
  in_flight_.ask_all(client.id, std::move(questions),
                     [this, place, names, db = client.db, id = client.id](const auto& replies) {
                       Client* watcher = replies_.find_client(id);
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
                       replies_.settle(id, place, reply);
                     });
  return Take::kTaken;
}

}  // namespace dyno
