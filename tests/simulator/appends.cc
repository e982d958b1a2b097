// SPDX-License-Identifier: Apache-2.0
#include "tests/simulator/appends.h"

#include <algorithm>
#include <utility>

#include "ring/transactions/transaction.h"
#include "src/peers/serving/request_text.h"
#include "tests/simulator/world.h"

namespace dyno::simulator {

// Runs one transaction, as src/routing/transactions/cross_owner.h would.
class Appends::Client {
 public:
  using Access = ListHistory::Access;

  Client(Appends& appends, NodeIndex node, uint16_t lane, Level level, std::vector<Access> accesses)
      : appends_(appends),
        host_(appends.hosts_, node, lane),
        level_(level),
        number_(appends.history_.begin(accesses)),
        accesses_(std::move(accesses)),
        writes_(std::ranges::any_of(accesses_, &Access::appends)) {
    host_.count_work(1);
  }

  void run_unlocked() {
    Request request;
    request.write = writes_;
    request.repeatable = !writes_;
    request.level = level_;
    request.keys = {accesses_.front().key};
    request.context = LockHosts::kWithoutLocks;
    request.command = commands_for(request.keys);
    host_.send({std::move(request)}, [this](const std::string& reply) {
      if (!is_error_reply(reply)) note({accesses_.front().key}, reply);
      end(is_error_reply(reply) ? reply : "");
    });
  }

  // By steps, it knows only of so many keys in advance.
  void run(bool is_by_steps, size_t declared) {
    transaction_ = std::make_shared<Transaction>(host_, level_, 0);
    if (!transaction_->is_atomic()) appends_.history_.note_lack_of_logs();
    is_by_steps_ = is_by_steps;
    declared_ = is_by_steps ? declared : accesses_.size();
    lock();
  }

 private:
  [[nodiscard]] ListTransaction& record() { return appends_.history_[number_]; }
  [[nodiscard]] const Access& access_of(const RequestKey& key) const {
    return *std::ranges::find(accesses_, key, &Access::key);
  }

  [[nodiscard]] std::string commands_for(const std::vector<RequestKey>& keys) const {
    std::string commands;
    for (const RequestKey& key : keys) {
      if (access_of(key).reads) commands += command_of({"LRANGE", key.name, "0", "-1"});
      if (!access_of(key).appends) continue;
      commands += command_of({"RPUSH", key.name, std::to_string(number_)});
      commands += command_of({"INCR", counter_of(key.name)});
    }
    return command_of({"MULTI"}) + commands + command_of({"EXEC"});
  }

  void note(const std::vector<RequestKey>& keys, const std::string& reply) {
    std::string_view rest = std::string_view(reply).substr(reply.find('\n') + 1);
    const auto take = [&rest] {
      const size_t size = reply_size(rest);
      return std::exchange(rest, rest.substr(size)).substr(0, size);
    };
    for (const RequestKey& key : keys) {
      if (access_of(key).reads) record().reads[key.name] = numbers_in(take());
      if (!access_of(key).appends) continue;
      record().appends[key.name] = static_cast<size_t>(integer_of_reply(take()).value());
      take();
    }
  }

  void lock() {
    Transaction::Wish wish{.writes = writes_, .prepares = writes_ && !is_by_steps_};
    for (size_t i = 0; i < declared_; ++i) wish.keys.push_back(accesses_[i].key);
    if (is_by_steps_ && transaction_->needs_turn()) {
      const std::string turn(Transaction::kTurnKey);
      wish.turn = {0, turn, token_of(turn, NodeEngine::kHashSeed)};
    }
    wish.work = [this](const Transaction::Part& part) {
      return is_by_steps_ ? Transaction::Work{} : Transaction::Work{"-", commands_for(part.keys)};
    };
    transaction_->lock(std::move(wish), [this](const std::string& error) {
      if (!error.empty()) return end(error);
      is_by_steps_ ? take_step(0) : commit();
    });
  }

  void take_step(size_t place) {
    if (place == accesses_.size()) return commit();
    const RequestKey& key = accesses_[place].key;
    const NodeIndex node = transaction_->node_of(key.token);
    if (node == kNoNode) {
      return transaction_->extend({key}, [this, place](const std::string& error) {
        error.empty() ? take_step(place) : fail(error);
      });
    }
    transaction_->step({node, {key}, {"-", commands_for({key})}, accesses_[place].appends},
                       [this, place, &key](const LockReply& reply) {
                         if (reply.verdict != LockVerdict::kDone) return fail(reply.bytes);
                         note({key}, reply.bytes);
                         const int64_t pause_us = appends_.random_.percent(2) ? 900 * kMs : 3 * kMs;
                         host_.call_at(host_.now().mono_us + appends_.random_.below(pause_us),
                                       [this, place] { take_step(place + 1); });
                       });
  }

  void commit() {
    transaction_->commit([this](const std::string& error) {
      if (!error.empty()) return fail(error);
      for (const Transaction::Part& part : transaction_->parts()) {
        if (!is_by_steps_) note(part.keys, part.reply);
      }
      end("");
    });
  }

  void fail(const std::string& error) {
    if (error != Transaction::kStartAgain) return end(error);
    transaction_->has_deadlocked() ? appends_.world_.probe<"transaction undone in a deadlock">()
                                   : appends_.world_.probe<"transaction started again">();
    lock();
  }

  void end(const std::string& error) {
    if (transaction_ != nullptr) transaction_->release();
    host_.count_work(-1);
    appends_.history_.end(number_, error);
  }

  Appends& appends_;
  LockHosts::Host host_;
  const Level level_;
  const size_t number_;
  const std::vector<Access> accesses_;
  const bool writes_;
  std::shared_ptr<Transaction> transaction_;
  bool is_by_steps_ = false;
  size_t declared_ = 0;
};

Appends::Appends(World& world, LockHosts& hosts, uint64_t seed)
    : world_(world),
      hosts_(hosts),
      random_(seed ^ 0xa99e),
      history_(world, random_.between(4, 24), /*has_counters=*/true),
      every_us_(random_.between(15, 60) * kMs) {
  hosts_.has_run = [this](NodeIndex node, const LockOrder& order, const Outbox::Run&) {
    disturb(node, order);
  };
}

Appends::~Appends() = default;

void Appends::next() {
  hosts_.check_locks();
  if (world_.topology_.dcs().front().racks.size() < 2) history_.note_lack_of_logs();
  if (world_.calm_) return;
  world_.at(random_.between(1, 2 * every_us_), [this] { next(); });
  const auto node = static_cast<NodeIndex>(random_.below(std::ssize(world_.processes_)));
  const World::Process& process = world_.processes_[node];
  if (history_.has_lacked_logs() || !process.up || process.paused ||
      !world_.stays_in_first_dc(node) || process.steward->own_state() != NodeState::kNormal) {
    return;
  }
  const int64_t dice = random_.below(100);
  const bool only_reads = random_.percent(25);
  const int64_t count = dice < 25 ? 1 : random_.between(2, 4);
  const std::vector<Client::Access> accesses = history_.draw(random_, count, only_reads);
  const auto lane = static_cast<uint16_t>(random_.below(std::ssize(process.lanes)));
  const Level level = random_.percent(15) ? Level::kDcEachSafeQuorum : Level::kDcQuorum;
  world_.note("", "node " + std::to_string(node) + " coordinates");
  Client& client =
      *clients_.emplace_back(std::make_unique<Client>(*this, node, lane, level, accesses));
  if (dice < 25) return client.run_unlocked();
  client.run(/*is_by_steps=*/dice >= 60,
             static_cast<size_t>(random_.between(1, std::ssize(accesses))));
}

// --- Faults -------------------------------------------------------------------------------------

void Appends::disturb(NodeIndex owner, const LockOrder& order) {
  using Verb = LockOrder::Verb;
  if (world_.scene_ == Scene::kCalmChanges) return;
  if (order.verb != trigger_ || world_.now_us_ < armed_us_) return;
  constexpr Verb kSteps[] = {Verb::kLock,   Verb::kStep,   Verb::kPrepare, Verb::kPrepare,
                             Verb::kDecide, Verb::kDecide, Verb::kFinish};
  trigger_ = kSteps[random_.below(std::ssize(kSteps))];
  armed_us_ = world_.now_us_ + random_.between(500, 2500) * kMs;
  const int64_t dice = random_.below(100);
  const auto node =
      static_cast<NodeIndex>(dice < 50   ? owner
                             : dice < 80 ? order.id.process
                                         : random_.below(std::ssize(world_.processes_)));
  world_.tally("fault after order " + std::to_string(static_cast<int>(order.verb)));
  const int64_t delay_us = world_.conditions_.delay_us_min + world_.conditions_.delay_us_spread;
  world_.at(random_.below(random_.percent(30) ? 1 : 4 * delay_us), [this, node] { strike(node); });
}

void Appends::strike(NodeIndex node) {
  if (world_.calm_ || !world_.processes_[node].up || world_.processes_[node].paused) return;
  const int64_t for_us = random_.between(100, 2500) * kMs;
  const int64_t dice = random_.below(100);
  if (dice < 15 && world_.conditions_.awaited() != Awaited::kNothing && !world_.has_operators()) {
    world_.probe<"scene: all killed in a transaction">();
    for (NodeIndex each = 0; each < world_.processes_.size(); ++each) {
      world_.restart_after(each, random_.between(10, 600) * kMs);
    }
  } else if (dice < 50) {
    world_.crash_one(node);
  } else if (dice < 70) {
    world_.isolate(node, for_us);
  } else if (dice < 85) {
    world_.pause(node, for_us);
  } else if (!world_.has_operators()) {
    world_.trouble_leader(node);
  }
}

}  // namespace dyno::simulator
