// SPDX-License-Identifier: Apache-2.0
#include "src/routing/transactions/cross_owner.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/commands/exec_conditions.h"
#include "engine/execution/permissions.h"
#include "engine/script/script_keys.h"
#include "engine/script/script_trace.h"
#include "ring/coordinator/error_replies.h"
#include "src/peers/serving/request_text.h"
#include "src/routing/scatter/scatter_gather.h"
#include "src/routing/transactions/prepared_commands.h"
#include "src/routing/transactions/step_program.h"
#include "src/routing/transactions/whole_database_steps.h"
#include "src/stats/crossing_counts.h"

namespace dyno {
namespace {

bool has_several(std::span<const Token> tokens) {
  return std::ranges::adjacent_find(tokens, std::not_equal_to()) != tokens.end();
}

// The first error among replies that follow each other; empty if there is none.
std::string_view first_error(std::string_view replies) {
  while (const size_t size = reply_size(replies)) {
    if (is_error_reply(replies)) return replies.substr(0, size);
    replies.remove_prefix(size);
  }
  return {};
}

// The reply to an EXEC whose conditions do not hold; else empty.
std::string check_conditions(LockedSteps& steps, const std::vector<std::string>& words) {
  const StepWords exec(words.begin(), words.end());
  const Client& session = steps.session();
  const CommandSpec& spec = *steps.executor().commands().find(exec);
  const std::string refusal = permission_error(session, spec, exec, Permissions::When::kInExec);
  if (!refusal.empty()) return resp_error(std::string(kExecAborted) + refusal);
  const std::vector<ExecCondition> conditions = ExecCondition::read_all(exec).value();
  std::vector<StepWords> questions;
  for (const ExecCondition& each : conditions)
    questions.push_back({each.value ? "GET" : "EXISTS", exec[each.key_at]});
  const std::vector<std::string> replies = steps.run_all(questions);
  for (size_t i = 0; i < conditions.size(); ++i) {
    const std::string& reply = replies[i];
    if (is_error_reply(reply)) return "-" + std::string(kExecAborted) + reply.substr(1);
    const bool exists = integer_of_reply(reply) == 1;
    if (!conditions[i].holds(exists ? "" : bulk_of_reply(reply))) {
      return session.protocol == 3 ? "_\r\n" : "*-1\r\n";
    }
  }
  return {};
}

}  // namespace

struct CrossOwner::Job {
  [[nodiscard]] std::string reply_of(std::vector<std::string> replies) const {
    if (!is_multi) return std::move(replies.front());
    std::string array = "*" + std::to_string(replies.size()) + "\r\n";
    for (const std::string& each : replies) array += each;
    return array;
  }

  RoutedRequest request;
  Then then;
  std::vector<QueuedCommand> commands;
  bool is_multi = false;
  std::vector<std::string> exec;  // Empty unless it has conditions.
  Session watcher;                // Has the keys that the client has watched on this node.
  std::shared_ptr<const Permissions> permissions;
  std::shared_ptr<Transaction> transaction;
  bool takes_turn = false;
  bool may_end = false;              // It is a script that first runs at the owner of its keys,
  std::optional<ScriptTrace> trace;  // and has written there before it needed others.
  std::optional<PreparedCommands> prepared;  // Unless it runs by steps.
  // Of a run by steps.
  std::unique_ptr<Client> session;
  std::string reply;
  std::string failure;
  std::string key_across;
};

CrossOwner::CrossOwner(const RingState& ring, const Lane& lane, ClientHome& home,
                       Executor& executor, const Config& config, NodeLocks& locks,
                       const SpecialCommands& specials, const RoutePlanner& planner,
                       InFlightRequests& in_flight, const SearchHost* search)
    : ring_(ring),
      home_(home),
      executor_(executor),
      config_(config),
      locks_(locks),
      specials_(specials),
      planner_(planner),
      host_(ring, lane, executor, config, locks, in_flight),
      step_context_{executor, config, ring, planner, in_flight, host_, search},
      workers_(home) {}

CrossOwner::~CrossOwner() = default;

// --- What needs locks ---------------------------------------------------------------------------

bool CrossOwner::spans_owners(std::span<const Token> tokens, Route route) const {
  if (!has_several(tokens)) return false;
  const auto runner = [&](Token token) { return host_.runner_of(token, route.level); };
  const bool has_one =
      std::ranges::adjacent_find(tokens, std::not_equal_to(), runner) == tokens.end();
  // One leader may have several logs.
  const bool suffices =
      route.level != Level::kDcOne && !(route.write && host_.has_leader(route.level));
  if (has_one && suffices && runner(tokens.front()) != kNoNode) return false;
  return planner_.plan_of(tokens, route.write, false, route.level).kind == Plan::Kind::kRefuse;
}

bool CrossOwner::is_tagged(const CommandSpec& spec, Args args) const {
  std::vector<int> indexes;
  if (!CommandTable::key_indexes(spec, args, &indexes) || indexes.empty()) return false;
  const std::string_view key = args[static_cast<size_t>(indexes.front())];
  return hash_tag(key).size() != key.size() ||
         !key_group_of(key, executor_.keyspace().hash_rule()).empty();
}

bool CrossOwner::may_leave_owner(const Client& client, const CommandSpec& spec, Args args) const {
  if ((spec.flags & kRunsScript) != 0) {
    const std::shared_ptr<const Script> script = script_of(spec, args, executor_.commands());
    const ScriptKeys use = script == nullptr ? ScriptKeys::kDeclared : script->keys_used.load();
    if (use == ScriptKeys::kDeclared || use == ScriptKeys::kWide) return use == ScriptKeys::kWide;
    return !planner_.scripts_reach_keys(client);
  }
  const Special special = specials_.of(spec);
  if (special == Special::kSearch || follows_links(spec, args)) return true;
  if (!planner_.has_divided_rack()) return false;
  if (special == Special::kSort) return spec.locks_all(args);
  // Clients of Redis Cluster ask each node for the keys that it shows.
  if (config_.ring.redis_cluster) return false;
  return is_of_whole_database(special);
}

bool CrossOwner::needs_steps(const QueuedCommand& command) const {
  const CommandSpec& spec = *command.spec;
  if (follows_links(spec, command.args)) return true;
  if ((spec.flags & kRunsScript) == 0) return specials_.is_wide(spec, command.args);
  const auto script = script_of(spec, command.args, executor_.commands());
  return script != nullptr && script->keys_used.load() != ScriptKeys::kDeclared;
}

bool CrossOwner::needs_turn(const QueuedCommand& command, bool is_atomic) const {
  const CommandSpec& spec = *command.spec;
  if ((spec.flags & kRunsScript) == 0) return specials_.is_wide(spec, command.args);
  const auto script = script_of(spec, command.args, executor_.commands());
  if (script == nullptr) return false;
  const ScriptKeys use = script->keys_used.load();
  if (!is_atomic) return use != ScriptKeys::kDeclared;
  return use == ScriptKeys::kWide || host_.now().mono_us < script->takes_turn_until_us.load();
}

bool CrossOwner::may_try_at_owner(const Job& job) const {
  const QueuedCommand& command = job.commands.front();
  if (job.is_multi || (command.spec->flags & kRunsScript) == 0 || job.request.keys.empty() ||
      host_.leaders() == nullptr) {
    return false;
  }
  const auto script = script_of(*command.spec, command.args, executor_.commands());
  if (script == nullptr) return false;
  // One that cannot be undone has no way out of a deadlock, should it come to one without the turn.
  return job.transaction->is_atomic()
             ? !needs_turn(command, /*is_atomic=*/true)
             : keeps_to_keys(*script, is_tagged(*command.spec, command.args));
}

void CrossOwner::note_deadlock(const Job& job) const {
  // Each deadlock costs a wait, a rollback and another run.
  constexpr int64_t kTurnsUs = 10'000 * kMicrosPerMs;
  for (const QueuedCommand& command : job.commands) {
    if ((command.spec->flags & kRunsScript) == 0) continue;
    const auto script = script_of(*command.spec, command.args, executor_.commands());
    if (script != nullptr) script->takes_turn_until_us.store(host_.now().mono_us + kTurnsUs);
  }
}

// --- Jobs ---------------------------------------------------------------------------------------

CrossOwner::Job& CrossOwner::add_job(const Client& client, RoutedRequest request, Then then) {
  auto owned = std::make_unique<Job>();
  Job& job = *owned;
  jobs_.emplace(&job, std::move(owned));
  job.request = std::move(request);
  job.request.facts.scripts_reach_keys = false;
  job.then = std::move(then);
  job.permissions = client.permissions;
  job.transaction = std::make_shared<Transaction>(host_, job.request.level, client.id);
  return job;
}

void CrossOwner::run_command(const Client& client, const CommandSpec& spec, Args args,
                             RoutedRequest request, Then then) {
  Job& job = add_job(client, std::move(request), std::move(then));
  QueuedCommand& command =
      job.commands.emplace_back(QueuedCommand{&spec, {args.begin(), args.end()}, {}, 0});
  command.args.assign(command.storage.begin(), command.storage.end());
  job.may_end = may_try_at_owner(job);
  if (job.may_end) {
    job.request.command.clear();
    job.request.add_command(client, spec, args, {});
    return lock(job);
  }
  CrossingCounts::locked().add(executor_.commands().index_of(spec));
  begin(job);
}

void CrossOwner::run_transaction(Client& client, RoutedRequest request, Then then, Args exec) {
  Job& job = add_job(client, std::move(request), std::move(then));
  if (const CommandSpec* spec = executor_.commands().find_name("EXEC")) {
    CrossingCounts::locked().add(executor_.commands().index_of(*spec));
  }
  if (exec.size() > 1) job.exec.assign(exec.begin(), exec.end());
  job.is_multi = true;
  job.commands = std::exchange(client.queue, {});
  job.watcher.watched = std::exchange(client.watched, {});
  job.watcher.watch = std::exchange(client.watch, {});
  for (const WatchedKey& watched : job.watcher.watched) {
    job.request.facts.watched.push_back({static_cast<DatabaseIndex>(watched.db), {}, watched.key});
  }
  begin(job);
}

void CrossOwner::begin(Job& job) {
  const bool may_prepare =
      job.is_multi ? std::ranges::none_of(job.commands,
                                          [this](const auto& each) { return needs_steps(each); })
                   : ScatterGather::may_scatter(*job.commands.front().spec);
  if (may_prepare && job.exec.empty() && !job.request.keys.empty()) {
    job.prepared.emplace(job.commands, job.is_multi, planner_);
    const auto runner = [&](Token token) { return host_.runner_of(token, job.request.level); };
    if (!job.prepared->fit(runner)) job.prepared.reset();
  }
  const auto needs_it = [&](const QueuedCommand& each) {
    return needs_turn(each, job.transaction->is_atomic());
  };
  job.takes_turn =
      !job.request.only_reads && !job.prepared && std::ranges::any_of(job.commands, needs_it);
  lock(job);
}

void CrossOwner::lock(Job& job) {
  Transaction::Wish wish{.keys = job.request.keys, .writes = !job.request.only_reads};
  wish.prepares = wish.writes && job.prepared;
  wish.may_end = job.may_end;
  if (job.takes_turn) {
    wish.turn = {0, std::string(Transaction::kTurnKey), planner_.token_of(Transaction::kTurnKey)};
  }
  wish.work = [this, &job](const Transaction::Part& part) { return work_of(job, part.node); };
  job.transaction->lock(std::move(wish), [this, &job](std::string error) {
    if (error.empty() && std::exchange(job.may_end, false)) return end_try(job);
    const auto owner = [&](Token token) { return job.transaction->node_of(token); };
    if (error.empty() && job.prepared && !job.prepared->fit(owner)) {
      job.prepared.reset();
      return lock(job);
    }
    if (error.empty()) error = obstacle(job);
    if (!error.empty()) return finish(job, std::move(error));
    job.prepared ? commit(job) : run_steps(job);
  });
}

void CrossOwner::end_try(Job& job) {
  const std::string& reply = job.transaction->parts().front().reply;
  if (job.transaction->has_ended()) return finish(job, reply);
  CrossingCounts::locked().add(executor_.commands().index_of(*job.commands.front().spec));
  if (!reply.empty()) job.trace.emplace(reply);
  run_steps(job);
}

Transaction::Work CrossOwner::work_of(const Job& job, NodeIndex node) const {
  const Transaction& transaction = *job.transaction;
  if (job.may_end && transaction.parts().size() == 1) {
    return {encode(job.request.facts), job.request.command};
  }
  SessionFacts facts = job.request.facts;
  std::erase_if(facts.watched, [&](const WatchedVersion& watched) {
    return transaction.node_of(planner_.token_of(watched.key)) != node;
  });
  facts.is_transaction = job.is_multi;
  const auto owner = [&](Token token) { return transaction.node_of(token); };
  const bool has_share = job.prepared && job.prepared->fit(owner);
  if (!has_share && facts.watched.empty()) return {};
  return {encode(facts), has_share ? job.prepared->share_of(transaction, node) : ""};
}

std::string CrossOwner::obstacle(const Job& job) const {
  const Transaction& transaction = *job.transaction;
  // If a key was watched here and is locked elsewhere, whether it has changed is unknown.
  bool has_changed = std::ranges::any_of(job.watcher.watched, [&](const WatchedKey& watched) {
    return job.watcher.watch->touched.load() ||
           transaction.node_of(planner_.token_of(watched.key)) != ring_.self();
  });
  for (const Transaction::Part& part : transaction.parts()) {
    has_changed |= is_null_reply(part.reply);
    const std::string_view error = first_error(part.reply);
    if (error.empty()) continue;
    if (!job.is_multi || error.starts_with("-EXECABORT")) return std::string(error);
    return "-EXECABORT Transaction discarded because of: " + std::string(error.substr(1));
  }
  if (!has_changed) return {};
  return job.request.facts.protocol == 3 ? "_\r\n" : "*-1\r\n";
}

void CrossOwner::commit(Job& job) {
  job.transaction->commit([this, &job](std::string error) {
    if (!error.empty()) return fail(job, std::move(error));
    if (!job.prepared) return finish(job, std::move(job.reply));
    for (const Transaction::Part& part : job.transaction->parts()) {
      // The owner has refused at last what it had accepted.
      if (is_error_reply(part.reply)) return fail(job, job.transaction->failure(part.reply));
    }
    finish(job, job.reply_of(job.prepared->replies(*job.transaction)));
  });
}

void CrossOwner::fail(Job& job, std::string error) {
  if (error != Transaction::kStartAgain) return finish(job, std::move(error));
  if (job.transaction->has_deadlocked()) note_deadlock(job);
  job.takes_turn |= !job.prepared && job.transaction->needs_turn();
  lock(job);
}

void CrossOwner::run_steps(Job& job) {
  job.session = std::make_unique<Client>(home_, -1, "ring", "ring", false);
  Client& session = *job.session;
  session.authenticated = true;
  session.db = job.request.facts.db;
  session.protocol = job.request.facts.protocol;
  session.no_touch = job.request.facts.no_touch;
  session.permissions = job.permissions;
  session.wait_id = job.request.facts.wait.id;
  if (job.trace) session.script_trace = &*job.trace;
  workers_.run([this, &job](StepWorkers::Worker& worker) { run_program(job, worker); },
               [this, &job] {
                 const auto trace = std::exchange(job.trace, std::nullopt);
                 if (job.failure.empty() && trace && trace->has_more()) {
                   job.failure =
                       job.transaction->failure("-TRYAGAIN the script has gone another way\r\n");
                 }
                 if (!job.failure.empty()) return fail(job, std::move(job.failure));
                 if (!job.key_across.empty()) locks_.note_script_across(job.key_across);
                 commit(job);
               });
}

void CrossOwner::run_program(Job& job, StepWorkers::Worker& worker) const {
  LockedSteps steps(step_context_, worker, *job.transaction, job.request.level, *job.session);
  StepProgram program(steps, specials_);
  if (!job.exec.empty() && !(job.reply = check_conditions(steps, job.exec)).empty()) {
    job.failure = steps.failure();
    return;
  }
  if (!job.is_multi && specials_.of(*job.commands.front().spec) == Special::kFlush) {
    steps.work_for(*job.commands.front().spec);
  }
  std::vector<std::string> replies;
  for (const QueuedCommand& command : job.commands) {
    const std::string refusal = !job.is_multi
                                    ? ""
                                    : permission_error(*job.session, *command.spec, command.args,
                                                       Permissions::When::kInExec);
    replies.push_back(refusal.empty() ? program.run(*command.spec, command.args)
                                      : resp_error(refusal));
    if (!steps.failure().empty()) break;
  }
  job.failure = steps.failure();
  if (job.failure.empty()) job.reply = job.reply_of(std::move(replies));
  job.key_across = program.key_across();
}

void CrossOwner::finish(Job& job, std::string reply) {
  job.transaction->release();
  executor_.unwatch(job.watcher);
  const Then then = std::move(job.then);
  jobs_.erase(&job);
  then(std::move(reply));
}

}  // namespace dyno
