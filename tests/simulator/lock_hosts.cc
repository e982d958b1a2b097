// SPDX-License-Identifier: Apache-2.0
#include "tests/simulator/lock_hosts.h"

#include <algorithm>
#include <utility>

#include "src/peers/serving/request_text.h"
#include "tests/simulator/world.h"

namespace dyno::simulator {

std::string command_of(const std::vector<std::string>& words) {
  std::string bytes;
  append_request(&bytes, {words.begin(), words.end()});
  return bytes;
}

struct LockHosts::Node {
  Node(LockHosts& hosts, NodeIndex node)
      : host(hosts, node, 0),
        arm([&hosts, node] { hosts.arm(node); }),
        resolver(host, table, node) {}

  void wake() {
    for (auto& again : std::exchange(parked, {})) host.call_at(0, std::move(again));
    host.call_at(0, arm);
  }

  Host host;
  std::function<void()> arm;
  std::vector<std::function<void()>> parked;
  LockTable table{[this] { wake(); }};
  DoubtResolver resolver;
  int64_t timer_us = kNever;
  std::map<uint64_t, TransactionId> holders;  // By number, from the oldest that may be there.
  std::map<TransactionId, int64_t> heard_us;
  int64_t coordinating = 0;
};

// --- Coordinators -------------------------------------------------------------------------------

LockHosts::Host::Host(LockHosts& hosts, NodeIndex node, uint16_t lane)
    : hosts_(hosts),
      world_(hosts.world_),
      node_(node),
      lane_(lane),
      life_(world_.processes_[node].life) {}

Lane& LockHosts::Host::lane() const {
  return *world_.processes_[node_].lanes[lane_];
}

void LockHosts::Host::count_work(int64_t change) {
  hosts_.nodes_.at(node_)->coordinating += change;
}

Now LockHosts::Host::now() const {
  return world_.now_of(node_);
}

NodeIndex LockHosts::Host::runner_of(Token token, Level level) const {
  return lane().coordinator().runner_of(token, level);
}

const Leaders* LockHosts::Host::leaders() const {
  return lane().replicas().view().leaders.get();
}

bool LockHosts::Host::awaits_other_dcs(Level level) const {
  return lane().replicas().rule(level).awaits_other_dcs;
}

bool LockHosts::Host::has_one_runner(Level level) const {
  return lane().replicas().rule(level).has_one_runner();
}

bool LockHosts::Host::has_leader(Level level) const {
  return lane().replicas().rule(level).has_leader();
}

const Topology& LockHosts::Host::topology() const {
  return lane().topology();
}

void LockHosts::Host::send(Sent sent, std::function<void(std::string)> then) {
  constexpr uint64_t kOwnRequests = uint64_t{1} << 62;
  if (requests_left_ == 0) return;
  const uint64_t id = sent.request.id = kOwnRequests + ++hosts_.last_number_;
  hosts_.unanswered_[id] = [this, then = std::move(then)](std::string answer) {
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

void LockHosts::Host::call_at(int64_t mono_us, std::function<void()> call) {
  if (world_.processes_[node_].life != life_) return;
  world_.on(node_, mono_us - now().mono_us, [this, call = std::move(call)] {
    if (requests_left_ != 0) call();
  });
}

// --- Owners -------------------------------------------------------------------------------------

LockHosts::LockHosts(World& world, int64_t timeout_us) : world_(world), timeout_us_(timeout_us) {}

LockHosts::~LockHosts() = default;

LockTable* LockHosts::start(NodeIndex node) {
  return &(nodes_[node] = std::make_unique<Node>(*this, node))->table;
}

void LockHosts::stop(NodeIndex node) {
  if (const auto ended = nodes_.extract(node)) expired_ += ended.mapped()->table.counts().expired;
}

bool LockHosts::is_busy(NodeIndex node) const {
  return nodes_.at(node)->coordinating != 0 || nodes_.at(node)->table.is_active();
}

uint64_t LockHosts::expired() const {
  uint64_t sum = expired_;
  for (const auto& [node, own] : nodes_) sum += own->table.counts().expired;
  return sum;
}

bool LockHosts::take_answer(const Outbox::Answer& answer) {
  auto found = unanswered_.extract(answer.request);
  if (found) found.mapped()(answer.bytes);
  return !found.empty();
}

bool LockHosts::take_run(NodeIndex node, uint16_t lane, const Outbox::Run& wanted) {
  if (!has_lock_order(wanted.context) && wanted.context != kWithoutLocks) return false;
  Outbox::Run own = wanted;
  std::optional<OrderRun> order;
  if (has_lock_order(own.context)) order.emplace(take_lock_order(&own.context).value());
  run(node, lane, std::move(own), std::move(order));
  return true;
}

void LockHosts::run(NodeIndex node, uint16_t lane, Outbox::Run wanted,
                    std::optional<OrderRun> order) {
  Node& own = *nodes_.at(node);
  World::Process& process = world_.processes_[node];
  const Now now = world_.now_of(node);
  const OrderRun::Place place{own.table,
                              *process.logs,
                              process.stores[lane + 1]->parts().entries,
                              node,
                              process.lanes[lane]->topology().epoch(),
                              now.mono_us};
  const bool is_late = now.mono_us > wanted.begins_by_us;
  OrderRun::Next next = is_late ? OrderRun::Next::kConclude : OrderRun::Next::kRun;
  if (order) {
    next = order->admit(place, is_late, &wanted);
    if (next != OrderRun::Next::kWait && !order->order().is_atomic) {
      own.heard_us[order->order().id] = now.mono_us;
      own.holders.try_emplace(own.table.last_holder(), order->order().id);
    }
  } else if (!is_late && own.table.holds_up({&wanted.keys.front().token, 1}, wanted.write)) {
    next = OrderRun::Next::kWait;
  }
  arm(node);
  if (next == OrderRun::Next::kWait) {
    order ? world_.probe<"lock waited">() : world_.probe<"command waited for a lock">();
    return own.parked.push_back([this, node, lane, wanted, order] {
      run(node, lane, wanted, order);
      world_.settle(node, lane);
    });
  }
  Coordinator::Ran ran{order || next == OrderRun::Next::kRun ? "" : "-TRYAGAIN late\r\n"};
  ran.commit_wait.begin(wanted.leader_states, wanted.request_id);
  if (next == OrderRun::Next::kConclude || (order && order->order().prepares)) {
    wanted.command.clear();
  } else {
    process.engine->set_time(now.unix_ms);
    if (order) order->begin(&ran.commit_wait);
    ran.reply = process.engine->run(wanted.command, &ran.commit_wait).value();
    ran.frames = process.engine->take_written();
  }
  if (order) {
    ran.reply = order->conclude(place, wanted, ran.reply, &ran.commit_wait, &ran.frames);
    if (order->order().verb != LockOrder::Verb::kRenew) {
      world_.note("", "node " + std::to_string(node) + " runs order " +
                          std::to_string(static_cast<int>(order->order().verb)) + " of " +
                          std::to_string(order->order().id.number) + " from node " +
                          std::to_string(order->order().id.process) + " on " +
                          wanted.keys.front().name);
    }
    if (has_run) has_run(node, order->order(), wanted);
  }
  process.lanes[lane]->ran(now, wanted.run, std::move(ran));
  arm(node);
}

void LockHosts::arm(NodeIndex node) {
  Node& own = *nodes_.at(node);
  const int64_t due_us = own.table.next_timeout();
  if (due_us >= own.timer_us) return;
  own.timer_us = due_us;
  world_.on(node, std::max<int64_t>(due_us - world_.now_of(node).mono_us, 10),
            [this, &own, node, due_us] {
              if (own.timer_us != due_us) return;
              own.timer_us = kNever;
              own.resolver.handle_timeout();
              arm(node);
              world_.settle(node, 0);
            });
}

// --- Checks -------------------------------------------------------------------------------------

void LockHosts::check_locks() {
  for (const auto& [node, own] : nodes_) {
    // Lane 0 may have taken locks, or given them up.
    arm(node);
    if (world_.processes_[node].paused) continue;
    auto& holders = own->holders;
    while (!holders.empty() && !own->table.has_holder_up_to(holders.begin()->first)) {
      holders.erase(holders.begin());
    }
    if (holders.empty()) continue;
    const int64_t silent_us =
        world_.now_of(node).mono_us - own->heard_us.at(holders.begin()->second);
    if (silent_us > timeout_us_ + 10 * kMs) {
      world_.fail("node " + std::to_string(node) + " keeps a lock " +
                  std::to_string(silent_us / kMs) + " ms after it has heard of its transaction");
    }
  }
}

std::string LockHosts::unrest() const {
  for (const auto& [node, own] : nodes_) {
    std::string why = world_.open_transactions(node, own->table);
    if (!why.empty()) return why;
  }
  return "";
}

}  // namespace dyno::simulator
