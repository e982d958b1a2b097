// SPDX-License-Identifier: Apache-2.0
#include "src/routing/transactions/locked_steps.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "protocol/check.h"
#include "src/peers/serving/request_text.h"
#include "src/routing/scatter/split_command.h"

namespace dyno {

void LockedSteps::await(const std::function<void(const StepWorkers::Done&)>& errand) {
  if (failure_.empty() && !worker_.await(errand)) failure_ = Transaction::kUnknownError;
}

const CommandSpec& LockedSteps::spec_of(const StepWords& words) const {
  const CommandSpec* spec = context_.executor.commands().find(words);
  DYNO_CHECK(spec != nullptr);
  return *spec;
}

SessionFacts LockedSteps::facts() const {
  return {.db = static_cast<DatabaseIndex>(session_.db),
          .protocol = static_cast<uint8_t>(session_.protocol),
          .no_touch = session_.no_touch,
          .is_reported = true,
          .wait = {session_.wait_id},
          .part_of = std::string(part_of_)};
}

std::vector<RequestKey> LockedSteps::keys_of(const CommandSpec& spec, Args args) const {
  std::vector<int> indexes;
  if (!CommandTable::key_indexes(spec, args, &indexes)) return {};
  // It fails on any node, but would first wait for the locks on its keys.
  if (lacks_last_value(spec, args)) indexes.resize(1);
  std::vector<Token> tokens;
  for (const int at : indexes) {
    tokens.push_back(context_.executor.keyspace().hash(args[static_cast<size_t>(at)]).token);
  }
  RoutedRequest request;
  request.add_keys(spec, args, indexes, tokens, session_.db);
  return std::move(request.keys);
}

std::vector<NodeIndex> LockedSteps::lock(const std::vector<RequestKey>& keys) {
  // The network thread changes where the keys are only in an errand.
  const auto owner_of = [this](const RequestKey& key) { return transaction_.node_of(key.token); };
  if (std::ranges::count(keys, kNoNode, owner_of) != 0) {
    await([&](const StepWorkers::Done& done) {
      transaction_.extend(keys, [this, done](std::string error) {
        failure_ = std::move(error);
        done();
      });
    });
  }
  std::vector<NodeIndex> owners;
  if (failure_.empty()) std::ranges::transform(keys, std::back_inserter(owners), owner_of);
  return owners;
}

std::string LockedSteps::take_step(Transaction::Step step) {
  name_once(&step.keys);
  std::string bytes;
  await([&](const StepWorkers::Done& done) {
    transaction_.step(std::move(step), [this, &bytes, done](LockReply reply) {
      (reply.verdict == LockVerdict::kDone ? bytes : failure_) = std::move(reply.bytes);
      if (bytes == kLapsedError) failure_ = transaction_.failure(bytes);
      done();
    });
  });
  return failure_.empty() ? bytes : failure_;
}

std::string LockedSteps::run(const StepWords& words) {
  const CommandSpec& spec = spec_of(words);
  if ((spec.flags & kBlocking) != 0 && !keys_of(spec, words).empty()) {
    return std::move(run_all({words}).front());
  }
  Transaction::Step step{.keys = keys_of(spec, words), .writes = (spec.flags & kWrite) != 0};
  // A message is withheld with the writes, at any owner.
  if (step.keys.empty() && may_replicate(spec) && transaction_.is_atomic()) {
    const RequestKey* locked = transaction_.any_key();
    const Token token = context_.executor.keyspace().hash(words[1]).token;
    step.keys = {locked != nullptr ? *locked : RequestKey{0, std::string(words[1]), token}};
    step.writes = true;
  }
  if (step.keys.empty()) return run_keyless(spec, words);
  const std::vector<NodeIndex> owners = lock(step.keys);
  if (owners.empty()) return failure_;
  step.node = owners.front();
  step.work.context = encode(facts());
  append_request(&step.work.commands, words);
  return take_step(std::move(step));
}

std::string LockedSteps::run_for(const CommandSpec& whole, const StepWords& words) {
  part_of_ = whole.name;
  std::string reply = run(words);
  part_of_ = {};
  return reply;
}

std::vector<std::string> LockedSteps::run_all(const std::vector<StepWords>& commands) {
  std::vector<std::vector<RequestKey>> keys;
  std::vector<RequestKey> all_keys;
  for (const StepWords& words : commands) {
    keys.push_back(keys_of(spec_of(words), words));
    all_keys.insert(all_keys.end(), keys.back().begin(), keys.back().end());
  }
  std::map<NodeIndex, std::vector<size_t>> shares;
  if (!lock(all_keys).empty()) {
    for (size_t i = 0; i < keys.size(); ++i)
      shares[transaction_.node_of(keys[i][0].token)].push_back(i);
  }
  SessionFacts sent = facts();
  sent.is_transaction = true;
  std::vector<std::string> replies(commands.size());
  for (const auto& [node, share] : shares) {
    Transaction::Step step{.node = node};
    std::string text;
    for (const size_t i : share) {
      step.keys.insert(step.keys.end(), keys[i].begin(), keys[i].end());
      step.writes |= (spec_of(commands[i]).flags & kWrite) != 0;
      append_request(&text, commands[i]);
    }
    step.work = {encode(sent), as_transaction(text)};
    const std::string reply = take_step(std::move(step));
    std::vector<std::string> given = replies_of_exec(reply);
    given.resize(share.size(), reply);
    for (size_t i = 0; i < share.size(); ++i) replies[share[i]] = std::move(given[i]);
  }
  if (!failure_.empty()) std::ranges::fill(replies, failure_);
  return replies;
}

// It runs on this node, inside MULTI so that it cannot block.
std::string LockedSteps::run_keyless(const CommandSpec& spec, const StepWords& words) {
  std::string bytes;
  await([&](const StepWorkers::Done& done) {
    RoutedRequest request =
        context_.planner.request_for(context_.ring.self(), session_, words, false);
    request.command = as_transaction(request.command);
    request.facts.is_transaction = true;
    request.blocks_us = 0;
    request.kind = RoutedRequest::Kind::kInquiry;
    if (may_replicate(spec)) transaction_.note_written();
    context_.in_flight.ask(0, std::move(request), [this, &bytes, done](std::string reply) {
      std::vector<std::string> given = replies_of_exec(reply);
      const bool has_run = !given.empty() || reply.starts_with("-EXECABORT");
      if (!has_run) failure_ = transaction_.failure(reply);
      bytes = std::move(given.empty() ? reply : given.front());
      done();
    });
  });
  return failure_.empty() ? bytes : failure_;
}

LockedSteps::Nodes LockedSteps::find_nodes() const {
  constexpr int kProbesMax = 1 << 20;  // Enough to hit a single slot.
  const Topology& topology = context_.planner.topology();
  std::set<NodeIndex> runners;
  for (const NodeIndex node : context_.planner.near_nodes()) {
    for (const TokenRange& range : topology.node(node).ranges) {
      runners.insert(context_.host.runner_of(range.first, level_));
    }
  }
  Nodes nodes{.switched = context_.planner.layout_number()};
  nodes.are_leaders = transaction_.is_atomic();
  nodes.are_moving = topology.phase() != ChangePhase::kStable;
  if (runners.contains(kNoNode)) return nodes;
  for (const NodeIndex node : runners) {
    // A leader may hold keys that another one leads. A step that named one would go there.
    std::string probe = context_.ring.probe_of(node);
    for (int i = 0; i < kProbesMax &&
                    context_.host.runner_of(context_.planner.token_of(probe), level_) != node;
         ++i) {
      probe = "probe" + std::to_string(i);
    }
    nodes.owners.push_back({node, {0, probe, context_.planner.token_of(probe)}});
    nodes.overlap |= std::ranges::any_of(topology.node(node).sharers, [&](NodeIndex other) {
      return runners.contains(other) &&
             intersect(topology.node(node).ranges, topology.node(other).ranges);
    });
  }
  return nodes;
}

LockedSteps::Nodes LockedSteps::lock_nodes(bool writes) {
  if (nodes_.owners.empty() || (writes && !has_nodes_to_write_)) {
    await([&](const StepWorkers::Done& done) {
      if (nodes_.owners.empty()) nodes_ = find_nodes();
      if (nodes_.owners.empty()) {
        failure_ = transaction_.failure("-CLUSTERDOWN some keys have no live owner\r\n");
        return done();
      }
      has_nodes_to_write_ = writes;
      const auto then = [this, done](std::string error) {
        failure_ = std::move(error);
        done();
      };
      transaction_.is_atomic() ? transaction_.extend_to_leaders(nodes_.owners, writes, then)
                               : transaction_.extend_to_nodes(nodes_.owners, writes, then);
    });
  }
  return failure_.empty() ? nodes_ : Nodes{};
}

std::string LockedSteps::run_at(const Owner& owner, const StepWords& words, bool writes) {
  SessionFacts sent = facts();
  sent.switched = nodes_.switched;
  Transaction::Step step{owner.node, {owner.key}, {encode(sent), {}}, writes, /*is_whole=*/true};
  append_request(&step.work.commands, words);
  std::string reply = take_step(std::move(step));
  if (reply != kMovedError) return reply;
  const bool is_bound = transaction_.has_written() || transaction_.is_atomic();
  return failure_ = is_bound ? transaction_.failure(std::move(reply))
                             : std::string(Transaction::kStartAgain);
}

std::map<NodeIndex, RangeSet> LockedSteps::ranges_of_runners() {
  std::map<NodeIndex, RangeSet> all;
  await([&](const StepWorkers::Done& done) {
    std::set<Token> firsts = {0};
    for (const NodeIndex node : context_.planner.near_nodes()) {
      for (const TokenRange& range : context_.planner.topology().node(node).ranges) {
        firsts.insert(range.first);
      }
    }
    for (auto at = firsts.begin(); at != firsts.end();) {
      const Token first = *at++;
      const Token last = at == firsts.end() ? kAllTokens.last : *at - 1;
      all[context_.host.runner_of(first, level_)].push_back({first, last});
    }
    done();
  });
  return all;
}

}  // namespace dyno
