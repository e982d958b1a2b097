// SPDX-License-Identifier: Apache-2.0
#include "tests/simulator/routed_node.h"

#include <algorithm>
#include <ctime>
#include <map>
#include <mutex>
#include <utility>

#include "protocol/check.h"
#include "src/peers/serving/request_text.h"
#include "src/peers/store/logged_flush.h"
#include "src/routing/ring_gate.h"
#include "tests/simulator/world.h"

namespace dyno::simulator {
namespace {

// Routing reads the machine's clocks. While this lasts, they are those of a simulated process.
class ShownTime {
 public:
  explicit ShownTime(Now now) : outer_(std::exchange(shown, now)) {}
  ~ShownTime() { shown = outer_; }
  ShownTime(const ShownTime&) = delete;
  ShownTime& operator=(const ShownTime&) = delete;

  static inline thread_local std::optional<Now> shown;

 private:
  const std::optional<Now> outer_;
};

bool is_not_simulated() {
  DYNO_CHECK(false);
  return false;
}

}  // namespace

// The linker's --wrap makes these names.
// NOLINTBEGIN(readability-identifier-naming)
extern "C" int __real_clock_gettime(clockid_t id, timespec* time);
extern "C" int __wrap_clock_gettime(clockid_t id, timespec* time);
extern "C" int __wrap_clock_gettime(clockid_t id, timespec* time) {
  const std::optional<Now>& now = ShownTime::shown;
  if (!now) return __real_clock_gettime(id, time);
  const int64_t us = id == CLOCK_REALTIME ? now->unix_ms * kMs : now->mono_us;
  *time = {us / kSecond, us % kSecond * 1000};
  return 0;
}
// NOLINTEND(readability-identifier-naming)

// --- Network threads ----------------------------------------------------------------------------

class RoutedNode::Thread final : public LaneHost {
 public:
  Thread(RoutedNode& node, uint16_t lane)
      : node_(node),
        world_(node.world_),
        engine_(*world_.processes_[node.node_].engine),
        lane_(*world_.processes_[node.node_].lanes[lane]),
        gate_(node, engine_.replica(), engine_.executor(), node.config_, lane_, *this,
              &node.locks_) {}

  [[nodiscard]] RingGate& gate() { return gate_; }
  [[nodiscard]] bool owes_replies() const {
    return std::ranges::any_of(connections_, [](const auto& each) {
      return !each.second.client->pending.empty() || !each.second.client->in.empty();
    });
  }

  uint64_t connect(Hear hear) {
    const uint64_t id = connections_.size() + 1;
    auto client = std::make_unique<Client>(*this, -1, "", "", false);
    client->id = id;
    client->authenticated = true;
    connections_[id] = {std::move(client), std::move(hear)};
    return id;
  }

  // Another turn follows soon, in which the clients go on.
  void schedule() {
    if (std::exchange(is_scheduled_, true)) return;
    world_.on(node_.node_, world_.turn_random_.below(200), [this] {
      is_scheduled_ = false;
      for (auto& [id, connection] : connections_) serve(connection);
      world_.settle(node_.node_, lane_.number());
    });
  }

  void await_workers() {
    gate_.await_workers();
    for (auto& task : std::exchange(posted_, {})) {
      world_.on(node_.node_, world_.turn_random_.below(200), [this, task = std::move(task)] {
        {
          const ShownTime shown(world_.now_of(node_.node_));
          task();
          await_workers();
        }
        world_.settle(node_.node_, lane_.number());
      });
    }
  }

  void arm() {
    const int64_t due_us = gate_.next_look_us();
    if (due_us >= timer_us_) return;
    timer_us_ = due_us;
    const int64_t delay_us = std::max<int64_t>(due_us - world_.now_of(node_.node_).mono_us, 10);
    world_.on(node_.node_, delay_us, [this, due_us] {
      if (timer_us_ != due_us) return;
      timer_us_ = kNever;
      world_.settle(node_.node_, lane_.number());
    });
  }

  Client* find_client(uint64_t id) override {
    const auto found = connections_.find(id);
    return found == connections_.end() ? nullptr : found->second.client.get();
  }
  void hand_over_pending(uint64_t id) override {
    Connection& connection = connections_.at(id);
    Client& client = *connection.client;
    client.pending.hand_over(&client.out);
    if (client.parked && client.pending.size() <= client.parked_until) {
      client.parked = false;
      schedule();
    }
    send(connection);
  }
  void disk_moved() override {
    if (lane_.number() == 0) {
      node_.retry_parked();
      // The world's own requests may wait for the same locks.
      world_.on(node_.node_, 0, [&world = world_, node = node_.node_] { world.disk_moved(node); });
    }
    schedule();
  }

 private:
  struct Connection {
    std::unique_ptr<Client> client;
    Hear hear;
  };

  void serve(Connection& connection) {
    const Now now = world_.now_of(node_.node_);
    const ShownTime shown(now);
    engine_.set_time(now.unix_ms);
    Client& client = *connection.client;
    while (!client.parked && !client.in.empty() && run_next(client)) {
      client.in.consume(client.parser.size());
      client.parser.next();
    }
    client.parser = {};
    client.pending.end_batch();
    lane_.publish(engine_.take_written());
    send(connection);
  }

  // False if the request has to come again.
  bool run_next(Client& client) {
    DYNO_CHECK(client.parser.parse(client.in.view(), {}) == RequestParser::Status::kRequest);
    const Args args = client.parser.args();
    const Take take =
        gate_.take(client, args, client.in.view().substr(0, client.parser.size()), nullptr);
    if (take != Take::kHere) return take == Take::kTaken;
    client.reply_begun = client.out.size();
    engine_.run(client, args, client.reply, client.led.commit_wait_if_on());
    if (client.awaits_lock == ReadPermit::kRefused) return run_next(client);
    if (client.read_permit != nullptr) world_.probe<"routed: read at a follower">();
    if (client.awaits_disk) {
      world_.probe<"routed: a client waited for a lock">();
      return false;
    }
    if (client.led.is_on) world_.probe<"routed: run inline">();
    if ((client.led.is_on && gate_.hold_reply(client)) || client.pending.empty()) return true;
    client.pending.add_ready(client.out.view().substr(client.reply_begun));
    client.out.truncate(client.reply_begun);
    return true;
  }

  static void send(const Connection& connection) {
    ByteBuffer& out = connection.client->out;
    while (const size_t size = reply_size(out.view())) {
      connection.hear(out.view().substr(0, size));
      out.consume(size);
    }
    DYNO_CHECK(out.empty());
  }

  void post(std::function<void()> task) override {
    const std::lock_guard lock(mutex_);
    posted_.push_back(std::move(task));
  }
  void reach(uint64_t, Act) override { is_not_simulated(); }
  bool try_reach(uint64_t, size_t, Act) override { return is_not_simulated(); }
  void close_client(uint64_t, CloseReason) override { is_not_simulated(); }
  void judge_listener(uint64_t) override { is_not_simulated(); }
  void kill(const ClientFacts&) override { is_not_simulated(); }
  bool unblock(const ClientFacts&, Unblocking) override { return is_not_simulated(); }
  bool deliver(std::shared_ptr<const Publication>, std::vector<uint64_t>) override {
    return is_not_simulated();
  }
  bool show(uint64_t, std::string) override { return is_not_simulated(); }
  [[nodiscard]] bool is_late() const override { return is_not_simulated(); }
  void send_message(Client&, std::string_view) override { is_not_simulated(); }
  void begin_ring_pop(Client&) override { is_not_simulated(); }
  void await_disk() override { is_not_simulated(); }
  bool run_for_lane(Client&, Args, int64_t) override { return is_not_simulated(); }
  void leave_loop(std::function<void()>) override { is_not_simulated(); }
  [[nodiscard]] bool has_delivered() const override { return is_not_simulated(); }
  void move_waiters() override { is_not_simulated(); }
  [[nodiscard]] size_t threads_in_use() const override { return 1; }

  RoutedNode& node_;
  World& world_;
  NodeEngine& engine_;
  Lane& lane_;
  std::map<uint64_t, Connection> connections_;
  std::mutex mutex_;
  std::vector<std::function<void()>> posted_;  // By a worker.
  RingGate gate_;
  bool is_scheduled_ = false;
  int64_t timer_us_ = kNever;
};

RoutedNode::RoutedNode(World& world, NodeIndex node, const Config& config)
    : world_(world),
      node_(node),
      config_(config),
      log_(config.log),
      locks_(log_, uint64_t{world.processes_[node].incarnation} << 16 | node),
      watches_(world.processes_[node].engine->executor(), locks_.next_id().process << 32) {
  world.processes_[node].engine->executor().set_key_locks(&locks_);
}

RoutedNode::~RoutedNode() = default;

void RoutedNode::open_gates() {
  for (const auto& lane : world_.processes_[node_].lanes) {
    locks_.add_thread(*threads_.emplace_back(std::make_unique<Thread>(*this, lane->number())));
  }
}

bool RoutedNode::is_busy() const {
  return locks_.has_any() || std::ranges::any_of(threads_, &Thread::owes_replies);
}

uint64_t RoutedNode::connect(uint16_t lane, Hear hear, int db) {
  const uint64_t id = threads_[lane]->connect(std::move(hear));
  threads_[lane]->find_client(id)->db = db;
  return id;
}

void RoutedNode::receive(uint16_t lane, uint64_t connection, std::string_view requests) {
  threads_[lane]->find_client(connection)->in.append(requests);
  threads_[lane]->schedule();
}

void RoutedNode::begin_turn(uint16_t lane) {
  const ShownTime shown(world_.now_of(node_));
  threads_[lane]->gate().look_at_waits();
  threads_[lane]->gate().begin_groups();
}

void RoutedNode::answer(uint16_t lane, Outbox::Answer answer) {
  const Now now = world_.now_of(node_);
  const ShownTime shown(now);
  if (answer.returned != nullptr) world_.probe<"routed: keys have moved apart">();
  threads_[lane]->gate().answer(answer, now.mono_us);
}

void RoutedNode::end_turn(uint16_t lane) {
  const ShownTime shown(world_.now_of(node_));
  threads_[lane]->gate().flush_answered();
  threads_[lane]->await_workers();
  threads_[lane]->arm();
}

SharedView RoutedNode::view() const {
  return world_.processes_[node_].steward->view();
}

std::string RoutedNode::probe_of(NodeIndex node) const {
  const SharedTopology ring = topology();
  for (int i = 0;; ++i) {
    std::string name = "probe" + std::to_string(i);
    if (ring->node(node).ranges.empty() || ring->owns(node, token_of(name, NodeEngine::kHashSeed)))
      return name;
  }
}

// That is about writes at weaker levels, which these clients do not make.
RackSet RoutedNode::racks_with(Stamp /*stamp*/) const {
  RackSet all;
  for (const Topology::Rack& rack : view()->epoch->racks()) all.insert(rack.number);
  return all;
}

// --- Runs at owners -----------------------------------------------------------------------------

void RoutedNode::retry_parked() {
  for (auto& again : std::exchange(parked_, {})) world_.on(node_, 0, std::move(again));
}

void RoutedNode::run(uint16_t lane, Outbox::Run wanted) {
  std::optional<OrderRun> order;
  if (has_lock_order(wanted.context)) order.emplace(take_lock_order(&wanted.context).value());
  run(lane, std::move(wanted), std::move(order));
}

void RoutedNode::run(uint16_t lane, Outbox::Run wanted, std::optional<OrderRun> order) {
  using Next = OrderRun::Next;
  World::Process& process = world_.processes_[node_];
  const Now now = world_.now_of(node_);
  const uint32_t epoch = process.lanes[lane]->topology().epoch();
  const OrderRun::Place place{table(), *process.logs, process.stores[lane + 1]->parts().entries,
                              node_,   epoch,         now.mono_us};
  const bool is_late = now.mono_us > wanted.begins_by_us;
  std::vector<Token> tokens;
  for (const RequestKey& key : wanted.keys) tokens.push_back(key.token);
  const Next next = order                                    ? order->admit(place, is_late, &wanted)
                    : is_late                                ? Next::kConclude
                    : table().holds_up(tokens, wanted.write) ? Next::kWait
                                                             : Next::kRun;
  if (next == Next::kWait) {
    return parked_.push_back([this, lane, wanted, order] {
      run(lane, wanted, order);
      world_.settle(node_, lane);
    });
  }
  Coordinator::Ran ran;
  ran.commit_wait.begin(wanted.leader_states, wanted.request_id);
  if (next == Next::kRun) {
    SessionFacts facts = decode_session_facts(wanted.context).value();
    if (order && order->order().runs_prepared()) facts.watched.clear();
    if (order && order->order().prepares) wanted.command.clear();
    if (order) order->begin(&ran.commit_wait);
    if (order && !facts.part_of.empty() && world_.turn_random_.percent(50)) order->keep_no_images();
    ran.uses_any_key = wanted.command.find("KEYS") != std::string::npos;
    process.engine->set_time(now.unix_ms);
    const ShownTime shown(now);
    const RangeSet held = topology()->node(node_).held;
    process.engine->set_held(held);
    const FlushScope flush_scope =
        order && order->order().is_whole ? scope_of_flushes(ran.commit_wait, held) : FlushScope({});
    if (FlushScope::is_limited()) world_.probe<"routed: a leader flushes only what it leads">();
    ran.reply = replies_of(wanted, facts, &ran.commit_wait);
    ran.frames = process.engine->take_written();
    if (ran.uses_any_key || wanted.command.find("FLUSH") != std::string::npos) {
      world_.note("", "node " + std::to_string(node_) + " runs a command on all keys, " +
                          (FlushScope::is_limited() ? "limited: " : "whole: ") + ran.reply);
    }
    if (wanted.lease != nullptr && ran.reply.empty()) {
      world_.probe<"routed: a follower in the rack hands a read back">();
      process.lanes[lane]->publish(std::move(ran.frames));
      return process.lanes[lane]->hand_back(now, wanted.run);
    }
    if (wanted.lease != nullptr) world_.probe<"routed: read at a follower in the rack">();
  } else if (!order) {
    const bool is_one = decode_session_facts(wanted.context).value().is_transaction;
    for_each_request(wanted.command, [&](Args) {
      if (!is_one || ran.reply.empty()) ran.reply += "-TRYAGAIN late\r\n";
    });
  }
  if (order) ran.reply = order->conclude(place, wanted, ran.reply, &ran.commit_wait, &ran.frames);
  process.lanes[lane]->ran(now, wanted.run, std::move(ran));
}

std::string RoutedNode::replies_of(const Outbox::Run& wanted, const SessionFacts& facts,
                                   CommitWait* commit_wait) {
  const auto holds = [this](const WatchedVersion& each) {
    return each.version == Version{} ||
           watches_.holds(each.db, each.key, each.version, elections());
  };
  if (!std::ranges::all_of(facts.watched, holds)) return "*-1\r\n";
  NodeEngine& engine = *world_.processes_[node_].engine;
  Executor& executor = engine.executor();
  if (facts.switched) {
    const SharedTopology layout = topology();
    if (*facts.switched != layout->document().switched) return std::string(kMovedError);
    executor.keyspace().set_foreign_tokens(without({&kAllTokens, 1}, layout->node(node_).ranges));
  }
  Session session;
  session.db = facts.db;
  session.owns_locks = true;  // They have been asked already.
  LedCommand led;
  session.read_permit = led.permit_for(wanted);
  ByteBuffer out;
  Reply reply(&out, facts.protocol);
  size_t count = 0;
  for_each_request(wanted.command, [&](Args args) {
    if (session.awaits_lock == ReadPermit::kRefused) return;
    if (facts.is_transaction) out.clear();
    ++count;
    if (args[0] != "RING") return engine.run(session, args, reply, commit_wait);
    if (args[1] == "APPLIED") {
      const std::vector<Topology::Rack>& racks = view()->epoch->racks();
      reply.array(1 + racks.size());
      reply.integer(1);
      for (const Topology::Rack& rack : racks) reply.integer(rack.number);
      return;
    }
    world_.probe<"routed: watched at another node">();
    Context context{executor, executor.keyspace(), executor.limits(), session, reply};
    const Version version = watches_.watch(context, args[2], elections());
    reply.bulk(std::to_string(version.low) + " " + std::to_string(version.high));
  });
  if (facts.switched) executor.keyspace().set_foreign_tokens({});
  if (session.awaits_lock == ReadPermit::kRefused) return "";
  if (count > 1 && !facts.is_transaction) world_.probe<"routed: run in a group">();
  return std::string(out.view());
}

}  // namespace dyno::simulator
