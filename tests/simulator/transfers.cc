// SPDX-License-Identifier: Apache-2.0
#include "tests/simulator/transfers.h"

#include <algorithm>
#include <utility>

#include "protocol/number.h"
#include "src/peers/request_text.h"
#include "tests/simulator/world.h"

namespace dyno::simulator {
namespace {

constexpr int64_t kAccounts = 12;  // Each two have one hash tag.
constexpr uint64_t kOwnRequests = uint64_t{1} << 62;
constexpr std::string_view kWithoutLocks = "transfer";

std::string command_of(const std::vector<std::string>& words) {
  std::string bytes;
  append_request(&bytes, {words.begin(), words.end()});
  return bytes;
}

int64_t balance_of(std::string_view reply) {
  return parse_int64(bulk_of_reply(reply).value_or("0")).value_or(0);
}

Level level_of(Scene scene, uint64_t seed) {
  if (scene == Scene::kLockedHandovers || seed % 2 == 0) return Level::kDcPrimary;
  return seed % 8 == 1 ? Level::kDcSafeQuorum : Level::kDcQuorum;
}

}  // namespace

// One lane, as a transaction or a resolver sees it.
class Transfers::Host final : public TransactionHost {
 public:
  Host(Transfers& transfers, NodeIndex node, uint16_t lane)
      : transfers_(transfers), world_(transfers.world_), node_(node), lane_(lane) {}

  // The coordinator ends after so many more requests. The last of them takes `delay_us`.
  void stop_after(int64_t requests, int64_t delay_us) {
    requests_left_ = requests;
    last_delay_us_ = delay_us;
  }

  [[nodiscard]] Now now() const override { return world_.now_of(node_); }
  [[nodiscard]] int64_t timeout_us() const override { return transfers_.timeout_us_; }
  [[nodiscard]] TransactionId next_id() override { return {node_, ++transfers_.last_number_}; }
  [[nodiscard]] TransactionCounts& counts() override { return transfers_.counts_; }
  [[nodiscard]] NodeIndex runner_of(Token token, Level level) const override {
    return lane().coordinator().runner_of(token, level);
  }
  [[nodiscard]] bool has_one_runner(Level level) const override {
    return lane().replicas().rule(level).has_one_runner();
  }
  [[nodiscard]] bool has_leader(Level level) const override {
    return lane().replicas().rule(level).has_leader();
  }
  [[nodiscard]] const Topology& topology() const override { return world_.topology_; }

  void send(Sent sent, std::function<void(std::string)> then) override {
    if (requests_left_ == 0) return;
    const uint64_t id = sent.request.id = kOwnRequests + ++transfers_.last_number_;
    transfers_.unanswered_[id] = [this, then = std::move(then)](std::string answer) {
      if (requests_left_ != 0) then(std::move(answer));
    };
    world_.on(node_, --requests_left_ == 0 ? last_delay_us_ : 0,
              [this, request = std::move(sent.request)]() mutable {
                request.deadline_us = now().mono_us + timeout_us();
                world_.processes_[node_].engine->set_time(now().unix_ms);
                lane().begin(now(), std::move(request));
                world_.settle(node_, lane_);
              });
  }

  void call_at(int64_t mono_us, std::function<void()> call) override {
    world_.on(node_, mono_us - now().mono_us, [this, call = std::move(call)] {
      if (requests_left_ != 0) call();
    });
  }

 private:
  [[nodiscard]] Lane& lane() const { return *world_.processes_[node_].lanes[lane_]; }

  Transfers& transfers_;
  World& world_;
  const NodeIndex node_;
  const uint16_t lane_;
  int64_t requests_left_ = -1;
  int64_t last_delay_us_ = 0;
};

struct Transfers::Node {
  Node(Transfers& transfers, NodeIndex node)
      : host(transfers, node, 0), resolver(host, table, node) {}

  void wake() {
    for (auto& again : std::exchange(parked, {})) host.call_at(0, std::move(again));
  }

  LockTable table{[this] { wake(); }};
  Host host;
  DoubtResolver resolver;
  std::vector<std::function<void()>> parked;
  int64_t timer_us = kNever;
  std::map<uint64_t, TransactionId> holders;  // By number, from the oldest that may be there.
  std::map<TransactionId, int64_t> heard_us;
  int64_t coordinating = 0;
};

struct Transfers::Transfer {
  Transfer(Transfers& transfers, NodeIndex node, uint16_t lane)
      : host(transfers, node, lane),
        home(*transfers.present_.at(node)),
        transaction(std::make_shared<Transaction>(host, transfers.level_, 0)),
        number(std::to_string(transfers.transfers_.size())),
        book(transfers.book_) {}

  Host host;
  Node& home;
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

Transfers::Transfers(World& world, uint64_t seed)
    : world_(world),
      random_(seed ^ 0x7a45),
      level_(level_of(world.scene_, seed)),
      timeout_us_(world.scene_ == Scene::kLockedHandovers ? 4 * kSecond : 800 * kMs) {}

Transfers::~Transfers() = default;

const LockTable* Transfers::start(NodeIndex node) {
  present_[node] = nodes_.emplace_back(std::make_unique<Node>(*this, node)).get();
  return &present_[node]->table;
}

bool Transfers::is_busy(NodeIndex node) const {
  return present_.at(node)->coordinating != 0 || present_.at(node)->table.is_active();
}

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
  uint64_t expired = 0;
  for (const auto& node : nodes_) expired += node->table.counts().expired;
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
  return transfer.book == book_ && book_health_ != 0;
}

void Transfers::next() {
  for (const auto& [node, state] : present_) check_locks(node);
  if (world_.calm_) return;
  world_.at(random_.between(1, 50) * kMs, [this] { next(); });
  open_book();
  const auto node = static_cast<NodeIndex>(random_.below(std::ssize(world_.processes_)));
  const World::Process& process = world_.processes_[node];
  if (book_ == 0 || !process.up || process.paused) return;
  if (process.steward->own_state() == NodeState::kLeaving) return;
  const auto lane = static_cast<uint16_t>(random_.below(std::ssize(process.lanes)));
  Transfer& transfer = *transfers_.emplace_back(std::make_unique<Transfer>(*this, node, lane));
  ++transfer.home.coordinating;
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
    --transfer.home.coordinating;
  });
}

void Transfers::move_at_one_owner(Transfer& transfer) {
  const std::string amount = std::to_string(transfer.amount);
  Request request;
  request.write = true;
  request.level = level_;
  request.keys = {transfer.from, transfer.to};
  request.context = kWithoutLocks;
  request.command = command_of({"MULTI"}) + command_of({"DECRBY", transfer.from.name, amount}) +
                    command_of({"INCRBY", transfer.to.name, amount}) + command_of({"EXEC"});
  transfer.host.send({std::move(request)},
                     [&transfer](const std::string&) { --transfer.home.coordinating; });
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
      const int64_t late_us = timeout_us_ / 2 + random_.between(-6 * kMs, kMs);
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
      if (error != Transaction::kNeedsTurn) return error.empty() ? next() : end(transfer, error);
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
  --transfer.home.coordinating;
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

// --- Owners -------------------------------------------------------------------------------------

bool Transfers::take_answer(const Outbox::Answer& answer) {
  auto found = unanswered_.extract(answer.request);
  if (found) found.mapped()(answer.bytes);
  return !found.empty();
}

bool Transfers::take_run(NodeIndex node, uint16_t lane, const Outbox::Run& wanted) {
  if (!has_lock_order(wanted.context) && wanted.context != kWithoutLocks) return false;
  run(node, lane, wanted);
  return true;
}

// What RemoteRuns does in a real process.
void Transfers::run(NodeIndex node, uint16_t lane, const Outbox::Run& wanted) {
  Node& own = *present_.at(node);
  World::Process& process = world_.processes_[node];
  const Now now = world_.now_of(node);
  std::string context = wanted.context;
  std::string commands = wanted.command;
  const std::optional<LockOrder> order =
      has_lock_order(context) ? take_lock_order(&context) : std::nullopt;
  LockVerdict verdict = LockVerdict::kDone;
  bool waits = false;
  if (wanted.write && now.mono_us > wanted.begins_by_us) {
    verdict = LockVerdict::kGone;
  } else if (order) {
    const auto admitted = own.table.admit(now.mono_us, *order, wanted.keys, &context, &commands);
    waits = !admitted;
    verdict = admitted.value_or(LockVerdict::kGone);
    if (verdict == LockVerdict::kDone) own.heard_us[order->id] = now.mono_us;
    own.holders.try_emplace(own.table.last_holder(), order->id);
  } else if (own.table.holds_up({&wanted.keys.front().token, 1}, /*writes=*/true)) {
    waits = true;
  }
  arm(node);
  if (waits) {
    order ? world_.probe<"lock waited">() : world_.probe<"command waited for a lock">();
    return own.parked.push_back([this, node, lane, wanted] {
      run(node, lane, wanted);
      world_.settle(node, lane);
    });
  }
  std::string reply;
  Receipt receipt;
  receipt.begin(wanted.tenures);
  if (verdict == LockVerdict::kDone && !commands.empty() && !(order && order->prepares)) {
    process.engine->set_time(now.unix_ms);
    reply = process.engine->run(commands, &receipt).value();
    if (order && commands.find("GET") == std::string::npos) {
      Transfer& transfer = *transfers_[std::stoul(context)];
      transfer.changed += std::ssize(wanted.keys);
      if (transfer.is_refused || transfer.changed > 2) {
        world_.fail("transfer " + transfer.number + " runs twice, or after its refusal");
      }
      if (order->verb == LockOrder::Verb::kResolve) world_.probe<"transfer committed in doubt">();
      if (transfer.is_prepared) own.table.committed(now.mono_us, order->id);
    }
  }
  process.lanes[lane]->ran(
      now, wanted.run,
      {with_verdict(verdict, node, reply), process.engine->take_written(), 0, std::move(receipt)});
  arm(node);
}

void Transfers::arm(NodeIndex node) {
  Node& own = *present_.at(node);
  const int64_t due_us = own.table.next_timeout();
  if (due_us >= own.timer_us) return;
  own.timer_us = due_us;
  world_.on(node, std::max<int64_t>(due_us - world_.now_of(node).mono_us, 10),
            [this, &own, node, due_us] {
              if (own.timer_us != due_us) return;
              own.timer_us = kNever;
              own.resolver.handle_timeout();
              arm(node);
            });
}

// --- Checks -------------------------------------------------------------------------------------

void Transfers::check_locks(NodeIndex node) {
  Node& own = *present_.at(node);
  if (!world_.processes_[node].up || world_.processes_[node].paused) return;
  while (!own.holders.empty() && !own.table.has_holder_up_to(own.holders.begin()->first)) {
    own.holders.erase(own.holders.begin());
  }
  if (own.holders.empty()) return;
  const int64_t silent_us =
      world_.now_of(node).mono_us - own.heard_us.at(own.holders.begin()->second);
  if (silent_us > timeout_us_ + 10 * kMs) {
    world_.fail("node " + std::to_string(node) + " keeps a lock " +
                std::to_string(silent_us / kMs) + " ms after it has heard of its transaction");
  }
}

void Transfers::check_end() {
  while (world_.failures_.empty() &&
         std::ranges::any_of(world_.processes_, &World::Process::paused)) {
    world_.run_until(world_.now_us_ + timeout_us_);
  }
  world_.run_until(world_.now_us_ + 12 * timeout_us_);
  for (const auto& [node, own] : present_) {
    if (own->table.is_active()) world_.fail("node " + std::to_string(node) + " has locks at rest");
  }
  for (const auto& transfer : transfers_) {
    if (world_.scene_ == Scene::kTransfers || transfer->changed != 1) continue;
    world_.fail("transfer " + transfer->number + " was applied on one owner only");
  }
}

}  // namespace dyno::simulator
