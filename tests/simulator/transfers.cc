// SPDX-License-Identifier: Apache-2.0
#include "tests/simulator/transfers.h"

#include <algorithm>
#include <utility>

#include "protocol/number.h"
#include "src/peers/serving/request_text.h"
#include "tests/simulator/world.h"

namespace dyno::simulator {
namespace {

constexpr int64_t kAccounts = 12;  // Each two have one hash tag.

int64_t balance_of(std::string_view reply) {
  return parse_int64(bulk_of_reply(reply).value_or("0")).value_or(0);
}

}  // namespace

struct Transfers::Transfer {
  Transfer(Transfers& transfers, NodeIndex node, uint16_t lane)
      : host(transfers.hosts_, node, lane),
        transaction(std::make_shared<Transaction>(host, Level::kDcPrimary, 0)),
        number(std::to_string(transfers.transfers_.size())),
        book(transfers.book_) {}

  LockHosts::Host host;
  std::shared_ptr<Transaction> transaction;
  const std::string number;  // The context of its commands.
  const uint64_t book;
  RequestKey from;
  RequestKey to;
  int64_t amount = 0;
  int64_t changed = 0;  // Accounts, so far.
  bool is_prepared = false;
  bool is_refused = false;
};

Transfers::Transfers(World& world, LockHosts& hosts, uint64_t seed)
    : world_(world), hosts_(hosts), random_(seed ^ 0x7a45) {
  hosts_.has_run = [this](NodeIndex, const LockOrder& order, const Outbox::Run& run) {
    note_run(order, run);
  };
}

Transfers::~Transfers() = default;

// --- Clients ------------------------------------------------------------------------------------

void Transfers::begin() {
  for (int64_t i = 0; i < kAccounts; ++i) world_.use_slot(slot_of(account(i).token));
  next();
}

RequestKey Transfers::account(int64_t number) const {
  const std::string name = "x{" + std::to_string(number / 2) + "}" + std::to_string(number % 2) +
                           "." + std::to_string(book_);
  return {0, name, token_of(name, NodeEngine::kHashSeed)};
}

void Transfers::open_book() {
  const uint64_t health = world_.health();
  const uint64_t expired = hosts_.expired();
  // In the other scenes no owner fails.
  const bool is_void =
      world_.scene_ == Scene::kTransfers && (health != book_health_ || expired != book_expired_);
  if (book_ == 0 ? health == 0 : !is_void) return;
  ++book_;
  book_health_ = health;
  book_expired_ = expired;
}

bool Transfers::is_judged(const Transfer& transfer) {
  open_book();
  if (transfer.book == book_ && book_health_ != 0) return true;
  return !world_.exempt<"accounts not summed up: dc_primary during a fault">();
}

void Transfers::next() {
  hosts_.check_locks();
  if (world_.calm_) return;
  world_.at(random_.between(1, 50) * kMs, [this] { next(); });
  open_book();
  const auto node = static_cast<NodeIndex>(random_.below(std::ssize(world_.processes_)));
  const World::Process& process = world_.processes_[node];
  if (book_ == 0 || !process.up || process.paused) return;
  if (process.steward->own_state() == NodeState::kLeaving) return;
  const auto lane = static_cast<uint16_t>(random_.below(std::ssize(process.lanes)));
  Transfer& transfer = *transfers_.emplace_back(std::make_unique<Transfer>(*this, node, lane));
  transfer.host.count_work(1);
  const int64_t from = random_.below(kAccounts);
  const int64_t dice = random_.below(100);
  transfer.from = account(from);
  transfer.to =
      account(dice < 15 ? from ^ 1 : (from + random_.between(1, kAccounts - 1)) % kAccounts);
  transfer.amount = random_.between(1, 1000);
  if (dice < 15) return move_at_one_owner(transfer);
  if (dice < 40) return read_all(transfer);
  if (dice < 75) return move_prepared(transfer);
  move_by_steps(transfer, /*takes_turn=*/dice < 85);
}

void Transfers::read_all(Transfer& transfer) {
  Transaction::Wish wish;
  for (int64_t i = 0; i < kAccounts; ++i) wish.keys.push_back(account(i));
  wish.work = [&transfer](const Transaction::Part& part) {
    std::vector<std::string> words = {"MGET"};
    for (const RequestKey& key : part.keys) words.push_back(key.name);
    return Transaction::Work{transfer.number, command_of(words)};
  };
  if (world_.scene_ == Scene::kLostCoordinators && random_.percent(3)) {
    transfer.host.stop_after(random_.between(1, 3), 0);
  }
  transfer.transaction->lock(std::move(wish), [this, &transfer](const std::string& error) {
    if (!error.empty() || !is_judged(transfer)) return end(transfer, error);
    int64_t sum = 0;
    for (const Transaction::Part& part : transfer.transaction->parts()) {
      const auto balances = elements_of_reply(part.reply);
      if (!balances) return world_.fail("a reader of accounts was answered " + part.reply);
      for (const std::string_view balance : *balances) sum += balance_of(balance);
    }
    world_.probe<"accounts summed up">();
    if (sum != 0)
      world_.fail("reader " + transfer.number + " finds a sum of " + std::to_string(sum));
    transfer.transaction->release();
    transfer.host.count_work(-1);
  });
}

void Transfers::move_at_one_owner(Transfer& transfer) {
  const std::string amount = std::to_string(transfer.amount);
  Request request;
  request.write = true;
  request.level = Level::kDcPrimary;
  request.keys = {transfer.from, transfer.to};
  request.context = LockHosts::kWithoutLocks;
  request.command = command_of({"MULTI"}) + command_of({"DECRBY", transfer.from.name, amount}) +
                    command_of({"INCRBY", transfer.to.name, amount}) + command_of({"EXEC"});
  transfer.host.send({std::move(request)},
                     [&transfer](const std::string&) { transfer.host.count_work(-1); });
}

void Transfers::move_prepared(Transfer& transfer) {
  transfer.is_prepared = true;
  Transaction::Wish wish{.keys = {transfer.from, transfer.to}, .writes = true, .prepares = true};
  wish.work = [&transfer](const Transaction::Part& part) {
    Transaction::Work work{transfer.number, {}};
    for (const RequestKey& key : part.keys) {
      work.commands += command_of(
          {key == transfer.from ? "DECRBY" : "INCRBY", key.name, std::to_string(transfer.amount)});
    }
    return work;
  };
  transfer.transaction->lock(std::move(wish), [this, &transfer](const std::string& error) {
    if (!error.empty()) return end(transfer, error);
    if (world_.scene_ == Scene::kLostCoordinators && random_.percent(12)) {
      world_.probe<"coordinator stopped in a commit">();
      // A late commit meets the owners as they ask each other.
      const int64_t late_us = hosts_.timeout_us() / 2 + random_.between(-6 * kMs, kMs);
      transfer.host.stop_after(random_.percent(80) ? 1 : 0, random_.percent(60) ? late_us : 0);
    }
    transfer.transaction->commit([this, &transfer](const std::string& why) { end(transfer, why); });
  });
}

// With the turn, it comes to its second account only after it has written the first.
void Transfers::move_by_steps(Transfer& transfer, bool takes_turn) {
  Transaction::Wish wish{.keys = {transfer.from}, .writes = true};
  const std::string turn(Transaction::kTurnKey);
  if (takes_turn) wish.turn = {0, turn, token_of(turn, NodeEngine::kHashSeed)};
  wish.work = [](const Transaction::Part&) { return Transaction::Work{}; };
  const auto unless_failed = [this, &transfer](std::function<void()> next) -> Then {
    return [this, &transfer, next = std::move(next)](const std::string& error) {
      if (error != Transaction::kStartAgain) return error.empty() ? next() : end(transfer, error);
      world_.probe<"transaction started again with the turn">();
      move_by_steps(transfer, /*takes_turn=*/true);
    };
  };
  const auto lock_to = [&transfer](const Then& then) {
    transfer.transaction->extend({transfer.to}, then);
  };
  const auto take = [this, &transfer](const Then& then) {
    add_by_steps(transfer, transfer.from, -transfer.amount, then);
  };
  const Then give = unless_failed([this, &transfer] {
    add_by_steps(transfer, transfer.to, transfer.amount,
                 [this, &transfer](const std::string& error) { end(transfer, error); });
  });
  const Then second = unless_failed([=] { takes_turn ? lock_to(give) : take(give); });
  transfer.transaction->lock(std::move(wish),
                             unless_failed([=] { takes_turn ? take(second) : lock_to(second); }));
}

void Transfers::add_by_steps(Transfer& transfer, const RequestKey& key, int64_t amount,
                             const Then& then) {
  const auto step = [&transfer, &key](const std::vector<std::string>& words) {
    return Transaction::Step{transfer.transaction->node_of(key.token),
                             {key},
                             {transfer.number, command_of(words)},
                             /*writes=*/words.front() == "SET"};
  };
  transfer.transaction->step(step({"GET", key.name}), [=, this, &transfer](const LockReply& read) {
    if (read.verdict != LockVerdict::kDone) return then(read.bytes);
    const std::string balance = std::to_string(balance_of(read.bytes) + amount);
    transfer.host.call_at(transfer.host.now().mono_us + random_.below(20 * kMs), [=, &transfer] {
      transfer.transaction->step(step({"SET", key.name, balance}), [then](const LockReply& set) {
        then(set.verdict == LockVerdict::kDone ? "" : set.bytes);
      });
    });
  });
}

void Transfers::end(Transfer& transfer, const std::string& error) {
  transfer.transaction->release();
  transfer.host.count_work(-1);
  const bool is_unknown = error.starts_with("-UNKNOWN");
  transfer.is_refused = !error.empty() && !is_unknown;
  world_.tally("transaction: " + (error.empty() ? "done" : error.substr(0, error.find(' '))));
  const bool is_move = transfer.is_prepared || transfer.changed != 0;
  if ((error.empty() && is_move && transfer.changed != 2) ||
      (transfer.is_refused && transfer.changed != 0)) {
    world_.fail("transfer " + transfer.number + " has changed " + std::to_string(transfer.changed) +
                " accounts, and is answered '" + error + "'");
  }
  if (is_unknown && world_.scene_ != Scene::kTransfers) {
    world_.fail("transfer " + transfer.number + " was interrupted, although no owner has failed");
  }
}

// --- Checks -------------------------------------------------------------------------------------

void Transfers::note_run(const LockOrder& order, const Outbox::Run& run) {
  if (run.command.empty() || run.command.find("GET") != std::string::npos) return;
  Transfer& transfer = *transfers_[std::stoul(run.context)];
  transfer.changed += std::ssize(run.keys);
  if (transfer.is_refused || transfer.changed > 2) {
    world_.fail("transfer " + transfer.number + " runs twice, or after its refusal");
  }
  if (order.verb == LockOrder::Verb::kResolve) world_.probe<"transfer committed in doubt">();
}

void Transfers::check_end() {
  for (const auto& transfer : transfers_) {
    if (world_.scene_ == Scene::kTransfers || transfer->changed != 1) continue;
    world_.fail("transfer " + transfer->number + " was applied on one owner only");
  }
}

}  // namespace dyno::simulator
