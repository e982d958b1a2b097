// SPDX-License-Identifier: Apache-2.0
#include "src/routing/moved_requests.h"

#include <algorithm>
#include <map>
#include <utility>

#include "protocol/check.h"
#include "src/peers/serving/request_text.h"
#include "src/routing/scatter/scatter_gather.h"
#include "src/routing/scatter/split_command.h"
#include "src/routing/transactions/cross_owner.h"

namespace dyno {
namespace {

std::vector<Token> tokens_of_keys(const RoutedRequest& request) {
  std::vector<Token> tokens;
  for (const RequestKey& key : request.keys) tokens.push_back(key.token);
  return tokens;
}

}  // namespace

struct MovedRequests::Command {
  [[nodiscard]] std::vector<std::string_view> args() const { return {words.begin(), words.end()}; }
  [[nodiscard]] bool is_simple() const {
    return std::ranges::adjacent_find(tokens, std::not_equal_to()) == tokens.end();
  }
  void add_to(RoutedRequest* request) const {
    request->add_keys(*spec, args(), indexes, tokens, request->facts.db);
    append_request(&request->command, args());
    request->only_reads &= is_read_only(*spec);
  }
  // As its client has sent it: see append_for_others().
  [[nodiscard]] QueuedCommand as_sent() const {
    QueuedCommand queued{spec, words, {}, 0};
    if (spec->name.starts_with("FCALL")) {
      queued.storage[1].resize(std::min(words[1].find('\n'), words[1].size()));
    }
    queued.args.assign(queued.storage.begin(), queued.storage.end());
    return queued;
  }

  uint64_t client = 0;
  const CommandSpec* spec = nullptr;
  std::vector<std::string> words;
  std::vector<int> indexes = {};
  std::vector<Token> tokens = {};
};

struct MovedRequests::Job {
  // Without keys and commands.
  [[nodiscard]] RoutedRequest blank() const {
    return {.facts = whole.facts,
            .level = whole.level,
            .write = whole.write,
            .only_reads = true,
            .kind = whole.kind};
  }

  RoutedRequest whole;
  InFlightRequests::AllThen then;
  bool was_shared = false;
  std::vector<Command> commands = {};
  std::vector<std::string> replies = {};  // Of the commands that have begun.
  size_t missing = 0;                     // Requests.
};

void MovedRequests::reroute(RoutedRequest request, uint64_t client,
                            InFlightRequests::AllThen then) {
  const bool was_shared = std::exchange(request.facts.is_shared, false);
  const auto job = std::make_shared<Job>(Job{std::move(request), std::move(then), was_shared});
  for_each_request(job->whole.command, [&](Args args) {
    Command& command = job->commands.emplace_back(
        Command{client, commands_.find(args), {args.begin(), args.end()}});
    DYNO_CHECK(command.spec != nullptr);
    if (!CommandTable::key_indexes(*command.spec, args, &command.indexes)) command.indexes.clear();
    for (const int at : command.indexes) {
      command.tokens.push_back(planner_.token_of(args[static_cast<size_t>(at)]));
    }
  });
  if (!job->whole.facts.is_transaction) return go_on(job);
  begin_transaction(*job, [job](std::string reply) { job->then({std::move(reply)}); });
}

void MovedRequests::go_on(const SharedJob& job) {
  if (job->replies.size() == job->commands.size()) return job->then(job->replies);
  const Command& next = job->commands[job->replies.size()];
  if (next.is_simple()) return begin_simple(job);
  begin_on_several(*job, next, [this, job](std::string reply) {
    job->replies.push_back(std::move(reply));
    go_on(job);
  });
}

void MovedRequests::begin_simple(const SharedJob& job) {
  std::map<std::pair<uint32_t, Token>, std::vector<size_t>> shares;
  const bool keeps_order = job->whole.write && planner_.rule(job->whole.level).has_leader();
  for (size_t i = job->replies.size(); i < job->commands.size(); ++i) {
    const Command& command = job->commands[i];
    if (!command.is_simple()) break;
    DYNO_CHECK(!command.tokens.empty());
    const Token token = command.tokens.front();
    const uint32_t companions = job->was_shared ? planner_.companions(token, job->whole.level) : 0;
    const std::pair share(companions, companions == 0 ? token : 0);
    if (keeps_order && !shares.empty() && !shares.contains(share)) break;
    shares[share].push_back(i);
    job->replies.emplace_back();
  }
  job->missing = shares.size();
  for (const auto& each : shares) {
    const std::vector<size_t>& share = each.second;
    RoutedRequest request = job->blank();
    for (const size_t i : share) job->commands[i].add_to(&request);
    const uint64_t client = job->commands[share.front()].client;
    in_flight_.ask(client, std::move(request), [this, job, share](std::string answer) {
      // A single error of the ring is for all of them.
      const bool is_for_all = reply_size(answer) == answer.size();
      std::string_view rest = answer;
      for (const size_t i : share) {
        job->replies[i] = rest.substr(0, reply_size(rest));
        if (!is_for_all) rest.remove_prefix(job->replies[i].size());
      }
      if (--job->missing == 0) go_on(job);
    });
  }
}

bool MovedRequests::uses_locks() const {
  return cross_ != nullptr && cross_->is_enabled();
}

const Client* MovedRequests::locker(uint64_t client, const RoutedRequest& request) const {
  const bool needs_locks =
      uses_locks() && cross_->spans_owners(tokens_of_keys(request), {request.write, request.level});
  return needs_locks ? home_.find_client(client) : nullptr;
}

void MovedRequests::ask_owner(uint64_t client, RoutedRequest request, InFlightRequests::Then then) {
  Plan plan = planner_.plan_of(tokens_of_keys(request), request.write, false, request.level);
  if (plan.kind == Plan::Kind::kRefuse) return then(std::move(plan.refusal));
  in_flight_.ask(client, std::move(request), std::move(then));
}

void MovedRequests::begin_on_several(const Job& job, const Command& command,
                                     InFlightRequests::Then then) {
  RoutedRequest request = job.blank();
  command.add_to(&request);
  const bool is_unlocked = request.level == Level::kDcOne || !uses_locks() ||
                           (!request.write && planner_.rule(request.level).awaits_other_dcs);
  if (is_unlocked && ScatterGather::may_scatter(*command.spec)) {
    const Plan plan = planner_.plan_of(command.tokens, request.write, true, request.level);
    if (plan.kind == Plan::Kind::kScatter) return scatter(job, command, plan, std::move(then));
  }
  const Client* client = locker(command.client, request);
  if (client == nullptr) return ask_owner(command.client, std::move(request), std::move(then));
  cross_->run_command(*client, *command.spec, command.as_sent().args, std::move(request),
                      std::move(then));
}

void MovedRequests::scatter(const Job& job, const Command& command, const Plan& plan,
                            InFlightRequests::Then then) {
  RoutedRequest blank = job.blank();
  blank.only_reads = is_read_only(*command.spec);
  in_flight_.ask_all(command.client,
                     ScatterGather::parts_of(*command.spec, command.args(), command.indexes,
                                             command.tokens, plan, blank),
                     [name = command.spec->name, groups = plan.groups, then = std::move(then)](
                         const auto& replies) { then(reply_of_parts(name, groups, replies)); });
}

void MovedRequests::begin_transaction(const Job& job, InFlightRequests::Then then) {
  const uint64_t id = job.commands.front().client;
  const Client* client = locker(id, job.whole);
  if (client == nullptr) return ask_owner(id, job.whole, std::move(then));
  // The client's own session may be in its next transaction.
  Client session(home_, -1, "ring", "ring", false);
  session.id = id;
  session.permissions = client->permissions;
  for (size_t i = 1; i + 1 < job.commands.size(); ++i) {
    session.queue.push_back(job.commands[i].as_sent());
  }
  cross_->run_transaction(session, job.whole, std::move(then), job.commands.back().args());
}

}  // namespace dyno
