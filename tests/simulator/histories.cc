// SPDX-License-Identifier: Apache-2.0
#include "tests/simulator/histories.h"

#include <algorithm>
#include <map>
#include <utility>

#include "src/peers/serving/request_text.h"
#include "tests/linearizability/checker.h"
#include "tests/linearizability/model.h"
#include "tests/simulator/world.h"

namespace dyno::simulator {
namespace {

namespace judged = linearizability;

// Its reply is an array with one element for each key.
bool has_parts(const Op& op) {
  return op.family == Family::kPair || op.verb == "MULTI";
}

size_t place_of_key(const Op& op, const std::string& key) {
  return static_cast<size_t>(std::ranges::find(op.keys, key) - op.keys.begin());
}

// What the request does to the key.
judged::Words command_on(const Op& op, const std::string& key) {
  if (has_parts(op)) {
    if (!op.write) return {"GET", key};
    return {"INCRBY", key, std::to_string(op.amount)};
  }
  judged::Words words;
  for_each_request(op.command, [&](Args args) { words.assign(args.begin(), args.end()); });
  return words;
}

std::string reply_on(const Op& op, const std::string& key, const std::string& reply) {
  const auto parts = has_parts(op) ? elements_of_reply(reply) : std::nullopt;
  if (!parts || parts->size() != op.keys.size()) return reply;
  return std::string((*parts)[place_of_key(op, key)]);
}

}  // namespace

QuorumHistory::QuorumHistory(const Ledger& ledger, std::string key,
                             const std::vector<const Op*>& ops)
    : ledger_(ledger), key_(std::move(key)) {
  std::map<int64_t, uint16_t> writes;
  for (const Op* op : ops) {
    for (const Moment& moment : op->moments) {
      if (op->write) writes[moment.order] = moment.dc;
      if (op->is_leased && op->done) leased_.push_back(moment.order);
    }
  }
  std::ranges::sort(leased_);
  if (!writes.empty()) dc_ = writes.begin()->second;
  const auto far = std::ranges::find_if(writes, [this](auto each) { return each.second != dc_; });
  if (far != writes.end()) shared_from_ = far->first;
  for (const Op* op : ops) add(*op);
  std::ranges::sort(calls_, {}, [](const Call& call) { return call.operation.begin; });
}

std::vector<const Moment*> QuorumHistory::moments_of(const Op& op) const {
  std::vector<const Moment*> moments;
  // After a majority has lost data, an earlier run may be committed too.
  std::map<int64_t, const Moment*> committed;
  for (const Moment& moment : op.moments) {
    if (op.done && moment.order > op.ended_order) break;
    const auto commit = ledger_.commits.find(moment.run);
    if (commit != ledger_.commits.end()) committed.try_emplace(commit->second, &moment);
    // A pop that has waited in vain has run with no reply.
    const bool fits = op.blocks() ? !moment.is_service() : moment.reply == op.reply;
    if (op.done && fits) moments.push_back(&moment);
  }
  return committed.empty() ? moments : std::vector{committed.begin()->second};
}

void QuorumHistory::add(const Op& op) {
  if (op.refused || op.moments.empty()) return;
  judged::Operation operation{.key = key_, .commands = {command_on(op, key_)}};
  if (!judged::is_modelled(operation.commands.front())) {
    is_modelled_ &= !op.write;
    return;
  }
  const std::vector<const Moment*> moments = moments_of(op);
  if (moments.empty()) {
    if (op.done) fault_ = "request " + std::to_string(op.id) + " has the reply of no run";
    return;
  }
  if (std::ranges::any_of(moments, [this](const Moment* each) { return each->dc != dc_; })) return;
  const Moment& last = *moments.back();
  const auto commit = ledger_.commits.find(last.run);
  const bool is_committed = commit != ledger_.commits.end();
  const int64_t ended = op.done ? op.ended_order : commit->second;
  operation.begin = moments.front()->order;
  operation.end = op.blocks() && !is_committed ? ended : last.order;
  // A follower's read may come before it until it is committed.
  const auto later = std::ranges::upper_bound(leased_, ended);
  if (later != leased_.begin()) operation.end = std::max(operation.end, *std::prev(later));
  if (op.done || !last.is_service()) {
    operation.outcome = judged::Outcome::kDone;
    operation.reply = reply_on(op, key_, op.done ? op.reply : last.reply);
  }
  const bool has_its_place = is_committed || (moments.size() == 1 && !op.is_leased && !op.blocks());
  operation.connection = has_its_place ? 1 : 0;
  const int64_t settled = is_committed ? std::min(commit->second, ended) : ended;
  calls_.push_back({std::move(operation), settled});
}

size_t QuorumHistory::count(int64_t until) const {
  return static_cast<size_t>(
      std::ranges::count_if(calls_, [until](const Call& call) { return call.settled < until; }));
}

std::string QuorumHistory::judge(int64_t until) const {
  if (!fault_.empty()) return fault_;
  judged::History history;
  for (const Call& call : calls_) {
    if (call.settled < until) history.push_back(call.operation);
  }
  return judged::judge(history).explanation;
}

// Returns how many requests were judged.
size_t World::check_history(const std::string& key, const std::vector<const Op*>& ops) {
  const QuorumHistory history(ledger_, key, ops);
  if (!history.is_modelled()) {
    (void)exempt<"history not judged: the model lacks a command">();
    return 0;
  }
  int64_t until = history.shared_from();
  if (until != judged::kNever) (void)exempt<"history cut short: written in two data centers">();
  std::string wrong = history.judge(until);
  const Losses::Loss* loss = loss_of(key, history.dc(), ops.front()->began_us);
  if (!wrong.empty() && loss != nullptr &&
      exempt<"history cut short: a majority had lost data">()) {
    until = std::min(until, loss->order);
    wrong = history.judge(until);
  }
  // Nothing can come back of a key from which nothing was removed.
  const auto is_removal = [](const Write& each) {
    return !each.alive && each.kind != FactKind::kTotal;
  };
  const auto written = ledger_.keys.find(key);
  if (!wrong.empty() && written != ledger_.keys.end() &&
      std::ranges::any_of(written->second.writes, is_removal) && excuses_return(key)) {
    until = std::min(until, late_order_);
    wrong = history.judge(until);
  }
  if (!wrong.empty()) fail("not linearizable: " + wrong, key);
  return history.count(until);
}

void World::check_linearizable() {
  std::map<std::string, std::vector<const Op*>> by_key;
  for (const auto& [id, op] : ledger_.ops) {
    if (!op.is_quorum() || !is_led(op.keys.front())) continue;
    for (const std::string& key : op.keys) by_key[key].push_back(&op);
  }
  if (by_key.empty()) return probe<"run without a client at the default level">();
  size_t count = 0;
  for (const auto& [key, ops] : by_key) {
    if (failures_.empty()) count += check_history(key, ops);
  }
  probe<"operation judged for linearizability">(count);
  count != 0 ? probe<"run judged for linearizability">() : probe<"run with an empty history">();
}

}  // namespace dyno::simulator
