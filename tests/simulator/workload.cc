// SPDX-License-Identifier: Apache-2.0
//
// Clients: real commands, each sent to a random lane of a random node, at a random level. Values
// are "v" and the number of the request, so that every value shows which request wrote it.
#include <algorithm>
#include <initializer_list>
#include <string_view>
#include <utility>

#include "engine/base/errors.h"
#include "engine/replica/origin.h"
#include "src/peers/serving/request_text.h"
#include "tests/simulator/modules.h"
#include "tests/simulator/world.h"

namespace dyno::simulator {
namespace {

// How many requests contend for one lock.
constexpr uint64_t kLockRequests = 64;
// The size of strings so long that replicas are sent only their changes.
constexpr int64_t kLongBytes = 1200;
static_assert(kLongBytes > Origin::kWholeStringBytes);

constexpr const char* kPairScript =
    "return {redis.call('INCRBY', KEYS[1], ARGV[1]), redis.call('INCRBY', KEYS[2], ARGV[1])}";

constexpr const char* kAckScript =
    "for _, each in ipairs(redis.pcall('XPENDING', KEYS[1], 'g', '-', '+', 5)) do "
    "redis.call('XACK', KEYS[1], 'g', each[1]) end";

// The command has found no key or no group to work on, or one that it was to create.
bool is_natural_error(const Op& op, std::string_view reply) {
  if (op.verb == "RENAME") return reply.substr(1).starts_with(errors::kNoSuchKey);
  if (op.family == Family::kDocument) {
    return reply.starts_with("-ERR could not perform") || reply.starts_with("-ERR new objects");
  }
  return op.family == Family::kStream &&
         (reply.starts_with("-NOGROUP") || reply.starts_with("-BUSYGROUP") ||
          reply.starts_with("-ERR The XGROUP subcommand requires the key"));
}

std::string request(const std::vector<std::string>& words) {
  std::string bytes;
  append_request(&bytes, {words.begin(), words.end()});
  return bytes;
}

bool is_timed_counter(const std::string& key) {
  return key.back() == 'n';
}

bool may_read_as_follower(const Lane& lane, Executor& executor, const Op& op,
                          std::span<const Token> tokens, Now now) {
  const SharedReadLease* lease = lane.replicas().read_lease(tokens, op.level);
  if (lease == nullptr || !(*lease)->covers(tokens, now.mono_us)) return false;
  const Keyspace& keyspace = executor.keyspace();
  return std::ranges::none_of(op.keys, [&](const std::string& key) {
    return keyspace.may_expire_by(keyspace.hash(key), 0, key, (*lease)->horizon_ms(now.unix_ms));
  });
}

// Draws a command of the request's family.
class Speaker {
 public:
  // `newest`: the last value that a request wanted to add to the key, if it is a list.
  Speaker(const Conditions& conditions, Random& random, Op* op, std::string* newest)
      : conditions_(conditions),
        random_(random),
        op_(*op),
        key_(op->keys.front()),
        newest_(*newest) {}

  void speak() {
    switch (op_.family) {
      case Family::kText:
        return text();
      case Family::kCounter:
        return counter();
      case Family::kHash:
        return hash();
      case Family::kSet:
        return set();
      case Family::kZSet:
        return zset();
      case Family::kQueue:
        return queue();
      case Family::kPair:
        return pair();
      case Family::kTwins:
        return twins();
      case Family::kLock:
        return lock();
      case Family::kTimed:
        return timed();
      case Family::kLong:
        return long_text();
      case Family::kStream:
        return stream();
      case Family::kDocument:
      case Family::kFilter:
        return module();
    }
  }

 private:
  void say(bool write, std::initializer_list<std::string> words) {
    op_.write = write;
    op_.verb = *words.begin();
    op_.command = request(words);
  }
  std::string value() const { return "v" + std::to_string(op_.id); }
  std::string amount(int64_t least) {
    op_.amount = random_.between(least, 9);
    return std::to_string(op_.amount);
  }
  std::string element(const char* head, int64_t count) {
    return op_.place = head + std::to_string(random_.below(count));
  }

  void text() {
    int64_t dice = random_.below(100);
    if (dice < 35) return say(true, {"SET", key_, value()});
    if (dice < 40) return say(true, {"SET", key_, value(), "NX"});
    if (dice < 45) return say(true, {"SET", key_, value(), "GET"});
    if (dice < 48) return say(true, {"GETDEL", key_});
    if (dice < 60) return say(true, {"DEL", key_});
    say(false, {"GET", key_});
  }
  void counter() {
    if (random_.percent(60)) return say(true, {"INCRBY", key_, amount(1)});
    say(false, {"GET", key_});
  }
  void hash() {
    int64_t dice = random_.below(100);
    if (dice < 25) return say(true, {"HSET", key_, element("f", 3), value()});
    if (dice < 37) return say(true, {"HINCRBY", key_, element("n", 2), amount(-5)});
    if (dice < 40) return say(true, {"HSET", key_, element("n", 2), std::to_string(op_.id)});
    if (dice < 52) return say(true, {"HDEL", key_, element("f", 3)});
    if (dice < 57) return say(true, {"HDEL", key_, element("n", 2)});
    if (dice < 62) return say(true, {"DEL", key_});
    say(false, {"HGET", key_, element("f", 3)});
  }
  void set() {
    int64_t dice = random_.below(100);
    if (dice < 25) return say(true, {"SADD", key_, element("m", 3)});
    if (dice < 32) return say(true, {"SADD", key_, element("m", 2), "m2"});
    if (dice < 57) return say(true, {"SREM", key_, element("m", 3)});
    if (dice < 62) return say(true, {"DEL", key_});
    if (dice < 75) return say(false, {"SMEMBERS", key_});
    say(false, {"SISMEMBER", key_, element("m", 3)});
  }
  void zset() {
    int64_t dice = random_.below(100);
    if (dice < 25) return say(true, {"ZADD", key_, std::to_string(op_.id), element("m", 3)});
    if (dice < 30) return say(true, {"ZADD", key_, "GT", std::to_string(op_.id), element("m", 3)});
    if (dice < 40) return say(true, {"ZINCRBY", key_, amount(-5), element("n", 2)});
    if (dice < 52) return say(true, {"ZREM", key_, element("m", 3)});
    if (dice < 56) return say(true, {"ZREM", key_, element("n", 2)});
    if (dice < 59) return say(true, {"ZPOPMIN", key_});
    if (dice < 62) return say(true, {"DEL", key_});
    say(false, {"ZSCORE", key_, element("m", 3)});
  }
  void queue() {
    int64_t dice = random_.below(100);
    const std::string pivot = dice < 38 ? std::exchange(newest_, value()) : newest_;
    if (dice < 28) return say(true, {"LPUSH", key_, value()});
    if (dice < 33) return say(true, {"LINSERT", key_, "BEFORE", pivot, value()});
    if (dice < 38) return say(true, {"LINSERT", key_, "AFTER", pivot, value()});
    if (dice < 70) return conditions_.pops_wait ? blocking_pop() : say(true, {"RPOP", key_});
    if (dice < 72) return say(true, {"LREM", key_, "1", pivot});
    if (dice < 74) return say(true, {"LTRIM", key_, "0", "5"});
    if (dice < 75) return say(true, {"DEL", key_});
    if (dice < 85 && conditions_.pops_wait) return blocking_pop();
    say(false, {"LRANGE", key_, "0", "-1"});
  }
  // The world keeps its time, as the network thread does in a real process.
  void blocking_pop() {
    say(true, {"BRPOP", key_, "0"});
    if (random_.percent(60)) op_.timeout_us = random_.between(kMs, kSecond);
    if (op_.timeout_us != 0 && random_.percent(70)) return;
    op_.stays_us = random_.between(1, random_.percent(50) ? 10 * kMs : 2 * kSecond);
  }
  void pair() {
    const std::string& other = op_.keys.back();
    if (random_.percent(60)) {
      std::string by = amount(1);
      if (conditions_.runs_scripts) return say(true, {"EVAL", kPairScript, "2", key_, other, by});
      say(true, {"MULTI"});
      op_.command += request({"INCRBY", key_, by}) + request({"INCRBY", other, by});
      op_.command += request({"EXEC"});
      return;
    }
    say(false, {"MGET", key_, other});
  }
  void twins() {
    const std::string& other = op_.keys.back();
    const int64_t dice = random_.below(100);
    if (dice < 12) return say(true, {"SMOVE", key_, other, element("m", 3)});
    if (dice < 17) return say(true, {"SUNIONSTORE", key_, key_, other});
    if (dice < 22) return say(true, {"SDIFFSTORE", key_, other, key_});
    if (dice < 27) return say(true, {"COPY", key_, other, "REPLACE"});
    if (dice < 32) return say(true, {"RENAME", key_, other});
    if (dice < 40) return say(false, {"SINTER", key_, other});
    op_.keys.pop_back();
    set();
  }
  void lock() {
    if (random_.percent(70)) return say(true, {"SET", key_, value(), "NX"});
    say(false, {"GET", key_});
  }
  void timed() {
    int64_t dice = random_.below(100);
    std::string soon = std::to_string(random_.between(1, 4000));
    if (dice < 8) return say(true, {"EXPIRE", key_, "3600"});
    if (dice < 20) return say(true, {"PEXPIRE", key_, soon});
    if (dice < 25) return say(true, {"PERSIST", key_});
    if (dice < 30) return say(true, {"DEL", key_});
    if (dice > 60) return say(false, {"GET", key_});
    if (is_timed_counter(key_)) return say(true, {"INCRBY", key_, amount(1)});
    if (dice < 45) return say(true, {"SET", key_, value()});
    say(true, {"SET", key_, value(), "PX", soon});
  }

  void long_text() {
    int64_t dice = random_.below(100);
    if (dice < 15) return say(true, {"SET", key_, value() + std::string(kLongBytes, '.')});
    if (dice < 35) return say(true, {"APPEND", key_, value()});
    std::string offset = std::to_string(random_.below(kLongBytes));
    if (dice < 55) return say(true, {"SETRANGE", key_, offset, value()});
    if (dice < 60) return say(true, {"DEL", key_});
    say(false, {"GETRANGE", key_, offset, "-1"});
  }

  void stream() {
    const int64_t dice = random_.below(100);
    const std::string consumer = "c" + std::to_string(random_.below(3));
    if (dice < 20) return say(true, {"XADD", key_, "*", "f", value()});
    if (dice < 35) return say(true, {"XADD", key_, "MAXLEN", "8", "*", "f", value()});
    if (dice < 42) {
      op_.place = kGroupCreation;
      return say(true, {"XGROUP", "CREATE", key_, "g", "$", "MKSTREAM"});
    }
    if (dice < 70) {
      return say(true, {"XREADGROUP", "GROUP", "g", consumer, "COUNT", "1", "STREAMS", key_, ">"});
    }
    if (dice < 76) return say(true, {"EVAL", kAckScript, "1", key_});
    if (dice < 80) return say(true, {"XAUTOCLAIM", key_, "g", consumer, "0", "-", "COUNT", "2"});
    if (dice < 82) return say(true, {"XGROUP", "DELCONSUMER", key_, "g", consumer});
    const bool lasts = key_.back() % 4 == 0;  // So that its deliveries must be unique.
    if (dice < 83 && !lasts) return say(true, {"XGROUP", "DESTROY", key_, "g"});
    if (dice < 84 && !lasts) return say(true, {"DEL", key_});
    say(false, {"XRANGE", key_, "-", "+"});
  }

  void module() {
    const std::vector<std::string> words = draw_module_command(random_, &op_);
    op_.verb = words.front();
    op_.command = request(words);
  }

  const Conditions& conditions_;
  Random& random_;
  Op& op_;
  const std::string key_;
  std::string& newest_;
};

}  // namespace

void World::draw_keys() {
  static constexpr std::pair<Family, const char*> kFamilies[] = {
      {Family::kText, "t"},    {Family::kText, "t"},  {Family::kHash, "h"},  {Family::kHash, "h"},
      {Family::kSet, "s"},     {Family::kSet, "s"},   {Family::kZSet, "z"},  {Family::kZSet, "z"},
      {Family::kCounter, "c"}, {Family::kQueue, "q"}, {Family::kPair, "{p"}, {Family::kLock, "l"},
      {Family::kTimed, "x"},   {Family::kLong, "b"},
  };
  if (scene_ == Scene::kSlowRemovals) keys_.push_back({Family::kSet, kSceneKey});
  if (is_about_locks()) {
    keys_.push_back({Family::kLock, "l0"});
    return;
  }
  if (scene_ == Scene::kCrossedWrites) keys_ = {{Family::kCounter, "c"}, {Family::kQueue, "q"}};
  if (scene_ == Scene::kHandovers || scene_ == Scene::kLeaders) {
    keys_ = {
        {Family::kCounter, "c"}, {Family::kQueue, "q"}, {Family::kLock, "l"}, {Family::kText, "t"}};
  }
  for (int i = 0; i < conditions_.keys; ++i) {
    const auto& [family, head] = kFamilies[random_.below(std::ssize(kFamilies))];
    const std::string number = std::to_string(i);
    keys_.push_back({family, head + number});
    if (conditions_.moves_members && i % 3 == 0) keys_.back() = {Family::kTwins, "m{" + number};
    if (conditions_.runs_scripts && i % 4 == 0) keys_.back() = {Family::kPair, "{p" + number};
    if (conditions_.pops_wait && i % 2 == 0) keys_.back() = {Family::kQueue, "q" + number};
    if (conditions_.has_streams && i % 2 == 0) keys_.back() = {Family::kStream, "e" + number};
    if (has_modules && i % 2 == 0 && scene_ != Scene::kLeaders) {
      keys_.back() = i % 4 == 0 ? std::pair(Family::kDocument, "j" + number)
                                : std::pair(Family::kFilter, "f" + number);
    }
    if (scene_ == Scene::kContention) keys_.back() = {Family::kCounter, "c" + number};
  }
  // Every run has a history to judge.
  const auto is_judged_whole = [this](const auto& key) {
    return key.first <= Family::kPair && has_home(key.second);
  };
  if (!is_orderly() && std::ranges::none_of(keys_, is_judged_whole)) {
    keys_.emplace_back(Family::kCounter, kLedKey);
  }
}

// Sends a scene's command about one member of its set; without a verb, asks whether it is there.
void World::say(int64_t after_us, NodeIndex node, int lane, const char* verb) {
  at(after_us, [this, node, lane, verb] {
    if (calm_) return;
    Op op;
    op.id = next_op_++;
    op.family = Family::kSet;
    op.keys = {kSceneKey};
    op.write = verb != nullptr;
    op.verb = op.write ? verb : "SISMEMBER";
    op.place = "m0";
    op.command = request({op.verb, kSceneKey, op.place});
    op.level = op.write ? Level::kDcOne : Level::kDcEachSafeQuorum;
    op.node = node;
    op.lane = lane;
    submit(std::move(op));
  });
}

Op World::draw_op() {
  Op op;
  op.id = next_op_++;
  const auto& [family, name] = keys_[static_cast<size_t>(op_random_.below(std::ssize(keys_)))];
  op.family = family;
  if (family == Family::kPair || family == Family::kTwins) {
    op.keys = {name + "}a", name + "}b"};
    if (family == Family::kTwins && op_random_.percent(50)) std::ranges::reverse(op.keys);
  } else if (family == Family::kLock) {
    const uint64_t requests = scene_ == Scene::kHeldUpLocks ? kLockRequests / 8 : kLockRequests;
    op.keys = {name + "." + std::to_string(op.id / requests)};
  } else if (family == Family::kTimed && op_random_.percent(40)) {
    op.keys = {name + "n"};
  } else {
    op.keys = {name};
  }
  Speaker(conditions_, op_random_, &op, &newest_[name]).speak();
  const auto quorum = static_cast<Level>(op_random_.percent(70) ? 1 : op_random_.between(2, 3));
  const bool may_be_weak = op.write ? !is_led(op.keys.front()) : op_random_.percent(30);
  op.level = may_be_weak ? Level::kDcOne : quorum;
  const auto has_two_racks = [](const auto& dc) { return dc.racks.size() == 2; };
  if (may_be_weak && op.id % 3 == 0 && !has_operators() &&
      std::ranges::all_of(topology_.dcs(), has_two_racks)) {
    op.level = Level::kDcPair;
  }
  if (is_orderly() || (may_be_weak && conditions_.uses_primaries && op.id % 2 == 0)) {
    op.level = Level::kDcPrimary;
  }
  op.node = static_cast<NodeIndex>(op_random_.below(std::ssize(processes_)));
  if (op.write && has_home(op.keys.front())) send_home(&op);
  return op;
}

void World::send_home(Op* op) {
  const size_t home = has_operators() ? 0 : seed_ % topology_.dcs().size();
  std::vector<NodeIndex> nodes;
  for (NodeIndex node = 0; node < node_count(); ++node) {
    if (topology_.node(node).dc_index == home) nodes.push_back(node);
  }
  if (topology_.node(op->node).dc_index == home || nodes.empty()) return;
  op->node = nodes[static_cast<size_t>(op_random_.below(std::ssize(nodes)))];
}

// A quorum write of one counter, or of two, which may have different origins.
Op World::draw_increments() {
  Op op;
  op.id = next_op_++;
  op.family = Family::kCounter;
  op.write = true;
  op.verb = "MULTI";
  op.amount = 1;
  op.level = Level::kDcQuorum;
  op.node = static_cast<NodeIndex>(op_random_.below(std::ssize(processes_)));
  op.command = request({"MULTI"});
  for (int64_t left = op_random_.between(1, 2); left > 0; --left) {
    const std::string& key = keys_[static_cast<size_t>(op_random_.below(std::ssize(keys_)))].second;
    if (!op.keys.empty() && op.keys.front() == key) break;
    op.keys.push_back(key);
    op.command += request({"INCR", key});
  }
  op.command += request({"EXEC"});
  return op;
}

void World::next_op() {
  if (!loading_) return;
  at(op_random_.between(1, 2 * conditions_.op_every_us), [this] { next_op(); });
  // While clients rest, tombstones are collected.
  bool rests =
      conditions_.burst_us > 0 && now_us_ % conditions_.burst_us > conditions_.burst_us / 3;
  if (rests) return;
  // Nodes that start apart do not know of each other.
  const bool must_serve = scene_ == Scene::kHandovers || scene_ == Scene::kCalmChanges;
  if (must_serve && !(has_been_whole_ = has_been_whole_ || is_whole())) return;
  submit(scene_ == Scene::kContention ? draw_increments() : draw_op());
}

void World::use_slot(SlotIndex slot) {
  if (used_.contains(slot)) return;
  used_.insert(slot);
  slots_.push_back(slot);
}

void World::submit(Op op) {
  if (!processes_[op.node].up) return;
  // Clients wait until a node that joins is ready.
  const bool is_new = processes_[op.node].steward->own_state() == NodeState::kLoading;
  if (scene_ == Scene::kCalmChanges && is_new) return;
  for (const std::string& key : op.keys) use_slot(slot_of(token_of(key, NodeEngine::kHashSeed)));
  uint64_t id = op.id;
  NodeIndex node = op.node;
  ledger_.ops[id] = std::move(op);
  on(node, 0, [this, id] { issue(id); });
}

// Gathers the writes that a node of the data center must know to run the request. For a write,
// these are only the quorum writes that ran there.
void World::gather_dues(Op* op, uint16_t dc) {
  if (!is_binding(*op) || topology_.dcs()[dc].racks.size() < 2) return;
  for (const std::string& key : op->keys) {
    auto history = ledger_.keys.find(key);
    if (history == ledger_.keys.end()) continue;
    for (const auto& [where, due] : history->second.dues) {
      if (where.first != dc && op->level != Level::kDcEachSafeQuorum) continue;
      const Op& teller = ledger_.ops.at(due.op);
      bool is_near_write = teller.write && teller.dc == dc;
      if (op->write && !is_near_write) continue;
      op->must_see[dc].emplace_back(key, due);
    }
  }
}

void World::issue(uint64_t id) {
  Op& op = ledger_.ops.at(id);
  op.began_us = now_us_;
  has_weak_writes_ |= op.write && !op.is_quorum();
  if (op.write && (op.is_quorum() || op.level == Level::kDcPair)) op.healthy = health();
  op.dc = topology_.node(op.node).dc_index;
  for (uint16_t dc = 0; dc < topology_.dcs().size(); ++dc) {
    if (dc == op.dc || conditions_.fails_over) gather_dues(&op, dc);
  }
  note(op.keys.front(), "node " + std::to_string(op.node) + " gets request " + std::to_string(id) +
                            " at " + std::string(level_name(op.level)) + ": " + op.verb + " " +
                            op.place);
  int64_t drawn = op_random_.below(std::ssize(processes_[op.node].lanes));
  const auto lane = static_cast<uint16_t>(op.lane < 0 ? drawn : op.lane);
  leave_later(op, lane);
  route(id, lane);
}

// Called again when the request had to wait for values of its keys.
void World::route(uint64_t id, uint16_t lane_number) {
  Op& op = ledger_.ops.at(id);
  Process& process = processes_[op.node];
  Lane& lane = *process.lanes[lane_number];
  Now now = now_of(op.node);
  process.engine->set_time(now.unix_ms);
  Request request;
  std::vector<Token> tokens;
  for (const std::string& key : op.keys) {
    tokens.push_back(token_of(key, NodeEngine::kHashSeed));
    request.keys.push_back({0, key, tokens.back()});
  }
  Plan plan = lane.plan(tokens, op.write, false, op.level);
  const bool has_leader = lane.replicas().rule(op.level).has_leader();
  const int64_t patience_us = conditions_.patience_us + op_random_.below(1900 * kMs);
  trace(10, op.id);
  NodeIndex node = op.node;
  op.is_leased =
      !op.write && may_read_as_follower(lane, process.engine->executor(), op, tokens, now);
  if (op.is_leased) {
    probe<"read at a follower">();
    plan.kind = Plan::Kind::kLocal;
  }
  if (plan.kind == Plan::Kind::kRefuse) {
    answered(op.id, Outcome::kNotApplied, plan.refusal);
  } else if (plan.kind == Plan::Kind::kLocal && !(has_leader && op.blocks())) {
    std::vector<Frame> frames;
    CommitWait commit_wait;
    if (has_leader) commit_wait.begin(lane.replicas().leader_states());
    if (op.blocks()) prepare_wait(node, id, /*is_quorum=*/false);
    std::optional<std::string> reply = run_op(node, id, op.command, &commit_wait, &frames);
    if (!reply) {
      process.parked.push_back([this, id, lane_number] { route(id, lane_number); });
      return;
    }
    lane.publish(std::move(frames));
    if (has_leader) {
      commit_wait.note_read(tokens, now.mono_us);
      hold_reply(node, {id, lane_number, std::move(commit_wait), std::move(*reply)}, patience_us);
    } else if (!begin_wait(node, id, {lane_number})) {
      answered(op.id, Outcome::kDone, *reply);
    }
  } else {
    request.id = op.id;
    request.write = op.write;
    request.repeatable = !op.write;
    request.level = op.level;
    request.deadline_us = now.mono_us + patience_us;
    request.deadline_us += std::max(op.timeout_us, op.stays_us);
    request.is_withdrawable = op.blocks();
    request.context = std::to_string(op.id);
    request.command = op.command;
    lane.begin(now, std::move(request));
    if (op.is_left) lane.withdraw(id);
  }
  settle(node, lane_number);
}

void World::answered(uint64_t id, Outcome outcome, const std::string& bytes) {
  Op& op = ledger_.ops.at(id);
  if (op.ended_us >= 0) return fail("request " + std::to_string(id) + " answered twice");
  op.ended_us = now_us_;
  op.done = outcome == Outcome::kDone;
  op.ended_order = runs_;
  if (op.is_quorum()) op.reply = bytes;
  op.refused = outcome == Outcome::kNotApplied;
  note(op.keys.front(), "request " + std::to_string(id) + " is answered: " + bytes);
  trace(11, id * 4 + static_cast<uint64_t>(outcome));
  if (scene_ == Scene::kContention) check_turn(op, bytes);
  if (scene_ == Scene::kHandovers || scene_ == Scene::kCalmChanges) check_served(op, bytes);
  if (has_lies) return;
  if (bytes == Coordinator::kWithdrawnReply) {
    probe<"pop withdrawn on its way">();
  } else if (!op.done) {
    tally("answer " + bytes.substr(0, bytes.find(' ')));
  } else if (scene_ == Scene::kRot && bytes.starts_with("-MISCONF")) {
    probe<"command met a damaged value">();
    op.refused = true;
  } else if (is_error_reply(bytes) && !is_natural_error(op, bytes)) {
    fail(op.verb + " " + op.keys.front() + " was answered " + bytes, op.keys.front());
  } else {
    tally("done at " + std::string(level_name(op.level)));
    tally("done: " + op.verb);
    trace(12, bytes.size());
    check_answer(op, bytes);
  }
  op.must_see.clear();
}

}  // namespace dyno::simulator
