// SPDX-License-Identifier: Apache-2.0
#include "ring/transactions/transaction.h"

#include <algorithm>
#include <set>
#include <utility>

#include "protocol/check.h"
#include "ring/core/planted_fault.h"

namespace dyno {
namespace {

// The ages of the transaction that has the turn, and of others that have written.
constexpr uint64_t kTurnAge = 0;
constexpr uint64_t kWriterAge = 1;
// How often ring.timeout a transaction waits for others, whose locks may last for one.
constexpr int64_t kBusyTimeouts = 5;
constexpr int64_t kTroublePauseUs = 10 * kMicrosPerMs;

// How long an atomic transaction waits for a lock while it holds others. In a deadlock, one that
// has nothing to undo gives way first.
constexpr int64_t kReaderPatienceUs = 25 * kMicrosPerMs;
constexpr int64_t kWriterPatienceUs = 100 * kMicrosPerMs;
constexpr int kDefeatsWithoutTurn = 3;
constexpr int kRestartsMax = 16;
constexpr size_t kExtendedKeysMax = 1024;

constexpr std::string_view kStaysBusy = "-TRYAGAIN other transactions keep the keys locked\r\n";
constexpr std::string_view kLocksLost = "-TRYAGAIN an owner of the keys has lost their locks\r\n";
constexpr std::string_view kNoLocks = "-TRYAGAIN an owner of the keys does not answer\r\n";

// The error for a request that has applied nothing that matters.
std::string error_of(LockReply reply) {
  if (reply.verdict == LockVerdict::kRefused) return std::move(reply.bytes);
  if (reply.verdict == LockVerdict::kBusy) return std::string(kStaysBusy);
  return std::string(reply.verdict == LockVerdict::kUnknown ? kNoLocks : kLocksLost);
}

// A part that was placed in the layout `switched` may have no single owner in a later one.
void blame_switch(const Topology& topology, uint32_t switched, LockReply* reply) {
  if (switched != topology.document().switched && reply->verdict == LockVerdict::kRefused &&
      reply->bytes.starts_with("-CLUSTERDOWN")) {
    reply->bytes = kMovedError;
  }
}

bool have_same_owners(const Topology& topology, Token a, Token b) {
  const uint16_t owners = topology.owner_set(slot_of(a));
  return owners != 0 && owners == topology.owner_set(slot_of(b));
}

Topology before_switch(const Topology& topology) {
  auto document = std::make_shared<RingDocument>(topology.document());
  document->phase = ChangePhase::kJoint;
  return Topology(std::move(document));
}

std::vector<Transaction::Part*> pointers_to(std::vector<Transaction::Part>& parts) {
  std::vector<Transaction::Part*> all;
  all.reserve(parts.size());
  for (Transaction::Part& part : parts) all.push_back(&part);
  return all;
}

}  // namespace

struct Transaction::Round {
  LockOrder order;
  bool has_work = false;
  size_t missing = 0;
  int64_t waits_until_us = 0;  // Until then it asks again when an owner stays busy.
  RoundThen then;              // Empty once it has ended.
};

Transaction::Transaction(TransactionHost& host, Level level, uint64_t client)
    : host_(host),
      counts_(host.counts()),
      level_(level),
      client_(client),
      is_atomic_(host.has_leader(level) && host.leaders() != nullptr),
      timeout_us_(host.timeout_us()),
      lock_us_(is_atomic_ ? timeout_us_ / 2 : timeout_us_),
      born_us_(host.now().mono_us),
      age_(std::max(static_cast<uint64_t>(host.now().unix_ms), kWriterAge + 1)) {
  ++counts_.begun;
  ++counts_.running;
}

Transaction::~Transaction() {
  --counts_.running;
}

NodeIndex Transaction::node_of(Token token) const {
  const auto found = placed_.find(token);
  return found == placed_.end() ? kNoNode : found->second;
}

const RequestKey* Transaction::any_key() const {
  const auto is_locked = [this](const RequestKey& key) { return placed_.contains(key.token); };
  const auto found = std::ranges::find_if(extended_, is_locked);
  if (!parts_.empty()) return &parts_.front().keys.front();
  return found == extended_.end() ? nullptr : &*found;
}

bool Transaction::needs_turn() const {
  return !is_atomic_ || defeats_ >= kDefeatsWithoutTurn;
}

LockOrder Transaction::order(LockOrder::Verb verb) const {
  return {.verb = verb,
          .id = id_,
          .is_exclusive = wish_.writes,
          .level = level_,
          .timeout_us = lock_us_,
          .is_atomic = is_atomic_};
}

LockOrder Transaction::lock_order(bool is_patient) const {
  LockOrder lock = order(LockOrder::Verb::kLock);
  const bool is_writer = has_written_ || has_intents_;
  lock.is_patient = is_patient || has_turn_ || is_writer;
  lock.age = has_turn_ ? kTurnAge : is_writer ? kWriterAge : age_;
  if (is_atomic_ && !is_patient && !has_turn_ && !has_written_) {
    lock.patience_us = has_intents_ ? kWriterPatienceUs : kReaderPatienceUs;
  }
  return lock;
}

// --- The first locks ----------------------------------------------------------------------------

void Transaction::lock(Wish wish, Then then) {
  DYNO_CHECK(!has_written_ && (!wish.prepares || !wish.turn));
  wish_ = std::move(wish);
  if (is_atomic_) {
    name_once(&extended_);
    wish_.keys.insert(wish_.keys.end(), extended_.begin(), extended_.end());
  }
  locked_ = std::move(then);
  began_us_ = host_.now().mono_us;
  attempt();
}

void Transaction::attempt() {
  release();
  id_ = host_.next_id();
  switched_ = host_.topology().document().switched;
  renew_later();
  if (!wish_.turn) return lock_parts();
  further_ = place({*wish_.turn});
  LockOrder turn = lock_order(/*is_patient=*/true);
  turn.is_exclusive = true;
  begin_round(pointers_to(further_), turn, /*has_work=*/false, [this](LockReply reply) {
    has_turn_ = reply.verdict == LockVerdict::kDone;
    turn_node_ = node_of(wish_.turn->token);
    has_turn_ ? lock_parts() : end_attempt(std::move(reply));
  });
}

void Transaction::lock_parts() {
  placed_.clear();  // The turn's token may also be that of a key.
  parts_ = place(wish_.keys);
  Parts rest = pointers_to(parts_);
  const auto first_order = [this](bool is_patient) {
    LockOrder lock = lock_order(is_patient);
    lock.prepares = wish_.prepares;
    lock.may_end = may_end();
    return lock;
  };
  const auto ended = [this](LockReply reply) { end_attempt(std::move(reply)); };
  auto slow = std::ranges::find_if(rest, [this](const Part* part) { return awaits_leader(*part); });
  if (slow == rest.end()) slow = std::ranges::find(rest, busy_node_, &Part::node);
  if (slow == rest.end() || rest.size() == 1 || has_turn_) {
    return begin_round(rest, first_order(rest.size() == 1), /*has_work=*/true, ended);
  }
  const Parts first = {*slow};
  rest.erase(slow);
  begin_round(first, first_order(true), /*has_work=*/true,
              [this, rest, ended, lock = first_order(false)](LockReply reply) {
                if (reply.verdict != LockVerdict::kDone) return ended(std::move(reply));
                begin_round(rest, lock, /*has_work=*/true, ended);
              });
}

void Transaction::end_attempt(LockReply reply) {
  if (may_end() && reply.verdict == LockVerdict::kCommitted) {
    has_ended_ = true;
    asked_.clear();
    parts_.front().reply = std::move(reply.bytes);
    return std::exchange(locked_, {})({});
  }
  if (may_end() && reply.verdict == LockVerdict::kDone && !parts_.front().reply.empty()) {
    (is_atomic_ ? has_intents_ : has_written_) = true;
    // Its next step finds out whether it still has its locks.
    return std::exchange(locked_, {})({});
  }
  if (may_end() && reply.verdict == LockVerdict::kUnknown && wish_.writes) {
    release();
    return std::exchange(locked_, {})(std::move(reply.bytes));
  }
  if (reply.verdict == LockVerdict::kDone && has_lost_locks()) reply.verdict = LockVerdict::kGone;
  if (reply.verdict == LockVerdict::kDone) return std::exchange(locked_, {})({});
  release();
  const int64_t now_us = host_.now().mono_us;
  blame_switch(host_.topology(), switched_, &reply);
  const bool is_busy = reply.verdict == LockVerdict::kBusy;
  const bool has_moved = reply.bytes == kMovedError;
  if (has_moved) detours_.clear();
  busy_node_ = is_busy ? reply.node : kNoNode;
  if (!is_busy && !has_moved) troubled_us_ = std::min(troubled_us_, now_us);
  const bool is_final =
      reply.verdict == LockVerdict::kRefused && !reply.bytes.starts_with("-TRYAGAIN");
  const int64_t until_us = is_busy || has_moved
                               ? began_us_ + kBusyTimeouts * timeout_us_
                               : troubled_us_ + (is_atomic_ ? timeout_us_ : timeout_us_ / 2);
  if (is_final || now_us >= until_us) return std::exchange(locked_, {})(error_of(std::move(reply)));
  ++counts_.retries;
  if (is_busy) {
    troubled_us_ = kNever;
    return attempt();
  }
  host_.call_at(now_us + kTroublePauseUs, [self = shared_from_this()] { self->attempt(); });
}

NodeIndex Transaction::runner_of(Token token) const {
  // A runner that is handing over waits for this transaction, and its successor for that.
  for (const auto& [node, asked] : asked_) {
    const bool is_granted = asked.sure_until_us != kNever;
    if (host_.has_one_runner(level_) && is_granted &&
        have_same_owners(host_.topology(), asked.key.token, token))
      return node;
  }
  const NodeIndex node = host_.runner_of(token, level_);
  if (const NodeIndex former = awaited_owner(node, token); former != kNoNode) return former;
  const auto detour = detours_.find(node);
  return detour == detours_.end() ? node : detour->second;
}

bool Transaction::awaits_leader(const Part& part) const {
  if (!is_atomic_) return false;
  const Leaders& leaders = *host_.leaders();
  const uint16_t dc = host_.topology().serving_dc(host_.self());
  return std::ranges::any_of(part.keys, [&](const RequestKey& key) {
    const size_t group = leaders.groups->find(dc, key.token);
    return group != Groups::kNone && leaders.by_group[group].node == kNoNode &&
           leaders.by_group[group].has_majority;
  });
}

NodeIndex Transaction::awaited_owner(NodeIndex owner, Token token) const {
  const Topology& topology = host_.topology();
  if (topology.phase() != ChangePhase::kSwitch || owner == kNoNode || !has_written_) return kNoNode;
  if (host_.has_leader(level_)) return kNoNode;
  const Topology before = before_switch(topology);
  const NodeIndex former = before.owner(topology.node(owner).rack_number, token);
  const auto holds_up_handoff = [&](const std::pair<Token, NodeIndex>& lock) {
    const auto [locked, node] = lock;
    const auto asked = asked_.find(node);
    if (asked == asked_.end() || asked->second.sure_until_us == kNever) return false;
    return node == former && !topology.owns(node, locked);
  };
  const bool by_turn = has_turn_ && holds_up_handoff({wish_.turn->token, turn_node_});
  return by_turn || std::ranges::any_of(placed_, holds_up_handoff) ? former : kNoNode;
}

std::vector<Transaction::Part> Transaction::place(const std::vector<RequestKey>& keys) {
  std::vector<Part> parts;
  for (const RequestKey& key : keys) {
    if (placed_.contains(key.token)) continue;
    const NodeIndex node = runner_of(key.token);
    auto part = std::ranges::find(parts, node, &Part::node);
    if (part == parts.end()) part = parts.insert(part, {node, {}, {}});
    part->keys.push_back(key);
  }
  for (Part& part : parts) {
    name_once(&part.keys);
    for (const RequestKey& key : part.keys) placed_[key.token] = part.node;
  }
  return parts;
}

// --- Requests for locks -------------------------------------------------------------------------

void Transaction::begin_round(const Parts& parts, LockOrder order, bool has_work, RoundThen then) {
  const int64_t now_us = host_.now().mono_us;
  if (parts.empty()) {
    return host_.call_at(now_us, [self = shared_from_this(), then = std::move(then)] {
      then({LockVerdict::kDone, kNoNode, {}});
    });
  }
  // Without the turn, the other transaction may be waiting for this one.
  const int64_t timeouts = has_turn_ ? kBusyTimeouts : has_written_ ? 1 : 0;
  const auto round = std::make_shared<Round>(Round{
      std::move(order), has_work, parts.size(), now_us + timeouts * timeout_us_, std::move(then)});
  ++counts_.round_trips;
  is_locking_ = true;
  interrupt_ = [weak = std::weak_ptr(round)] {
    const std::shared_ptr<Round> open = weak.lock();
    if (open != nullptr && open->then) std::exchange(open->then, {})({LockVerdict::kGone});
  };
  for (Part* part : parts) ask(round, part);
}

void Transaction::ask(const std::shared_ptr<Round>& round, Part* part) {
  LockOrder lock = round->order;
  for (const Part& other : parts_) {
    if (lock.prepares && !is_atomic_ && &other != part)
      lock.others.push_back({other.node, other.keys.front()});
  }
  const Asked& asked = asked_.try_emplace(part->node, Asked{part->keys.front()}).first->second;
  // See runner_of(). Any other request goes wherever the keys' writes run by now.
  const Token first = part->keys.front().token;
  const bool is_of_former_layout =
      !lock.is_whole && part->node != kNoNode &&
      awaited_owner(host_.runner_of(first, level_), first) == part->node;
  lock.extends = !is_of_former_layout && host_.has_one_runner(level_) &&
                 asked.sure_until_us != kNever &&
                 std::ranges::all_of(part->keys, [&](const RequestKey& key) {
                   return have_same_owners(host_.topology(), asked.key.token, key.token);
                 });
  Request request;
  request.write = true;
  request.level = !lock.is_whole ? level_ : locks_leaders_ ? Level::kDcQuorum : Level::kDcOne;
  request.is_under_locks = lock.extends || lock.is_whole || is_of_former_layout;
  if (request.is_under_locks) request.only_node = part->node;
  request.keys = part->keys;
  Work work = round->has_work ? wish_.work(*part) : Work{};
  request.context = with_lock_order(lock, work.context);
  request.command = std::move(work.commands);
  const uint64_t writer = lock.may_end && wish_.writes ? client_ : 0;
  host_.send(
      {std::move(request), writer, client_},
      [self = shared_from_this(), round, part, expected = Owner{part->node, part->keys.front()},
       asked_us = host_.now().mono_us](std::string answer) {
        self->answered(round, part, expected, asked_us, read_verdict(std::move(answer)));
      });
}

void Transaction::answered(const std::shared_ptr<Round>& round, Part* part, const Owner& expected,
                           int64_t asked_us, LockReply reply) {
  if (!round->then) {
    // Its round has failed, and a release goes only to the nodes that are known.
    if (reply.verdict != LockVerdict::kDone || reply.node == expected.node) return;
    if (round->order.id == id_) return void(asked_.try_emplace(reply.node, Asked{expected.key}));
    LockOrder release = order(LockOrder::Verb::kRelease);
    release.id = round->order.id;
    return host_.send({request_to({reply.node, expected.key}, release)}, [](const std::string&) {});
  }
  if (reply.verdict == LockVerdict::kBusy && host_.now().mono_us < round->waits_until_us) {
    return ask(round, part);
  }
  if (reply.verdict == LockVerdict::kDone) {
    Asked& asked = asked_.try_emplace(reply.node, Asked{part->keys.front()}).first->second;
    // The ring may have routed its first request elsewhere.
    if (is_atomic_ ? asked.standing.groups.empty() : asked.sure_until_us == kNever) {
      asked.key = part->keys.front();
    }
    asked.sure_until_us = asked_us + lock_us_;
    note_standing(reply.node, asked_us, std::move(reply.standing));
    part->reply = std::move(reply.bytes);
  }
  if (reply.verdict == LockVerdict::kDone && reply.node != part->node) {
    // The ring has routed it elsewhere. Other owners, and the work, depend on where the keys are.
    detours_[host_.runner_of(part->keys.front().token, level_)] = reply.node;
    for (const RequestKey& key : part->keys) placed_[key.token] = reply.node;
    if (round->has_work && !round->order.may_end) reply.verdict = LockVerdict::kGone;
  }
  reply.node = part->node;
  if (reply.verdict != LockVerdict::kDone || --round->missing == 0) {
    is_locking_ = false;
    std::exchange(round->then, {})(std::move(reply));
  }
}

void Transaction::extend(std::vector<RequestKey> keys, Then then) {
  if (extended_.size() < kExtendedKeysMax)
    extended_.insert(extended_.end(), keys.begin(), keys.end());
  std::vector<Part> parts = place(keys);
  const auto waits = [this](const Part& part) { return awaits_leader(part); };
  if (!has_written_ && std::ranges::any_of(parts, waits)) {
    // The next attempt waits for that leader before it locks anything.
    return host_.call_at(
        0, [then = std::move(then), error = failure(std::string(kNoLocks))] { then(error); });
  }
  lock_further(std::move(parts), lock_order(/*is_patient=*/false), std::move(then));
}

void Transaction::extend_to_nodes(const std::vector<Owner>& nodes, bool writes, Then then) {
  std::vector<Part> parts;
  parts.reserve(nodes.size());
  for (const Owner& owner : nodes) parts.push_back({owner.node, {owner.key}, {}});
  LockOrder lock = lock_order(/*is_patient=*/false);
  lock.is_whole = true;
  lock.is_exclusive = writes;
  lock_further(std::move(parts), lock, std::move(then));
}

void Transaction::extend_to_leaders(const std::vector<Owner>& leaders, bool writes, Then then) {
  DYNO_CHECK(is_atomic_);
  locks_leaders_ = true;
  extend_to_nodes(leaders, writes, [this, then = std::move(then)](std::string error) {
    if (!error.empty() || has_all_groups()) return then(std::move(error));
    // This node has yet to learn who leads.
    host_.call_at(host_.now().mono_us + kReaderPatienceUs,
                  [then, error = failure(std::string(kLocksLost))] { then(error); });
  });
}

bool Transaction::has_all_groups() const {
  std::set<GroupId> joined;
  for (const auto& [node, asked] : asked_) {
    for (const auto& each : asked.standing.groups) joined.insert(each.group_term.group);
  }
  const uint16_t dc = host_.topology().serving_dc(host_.self());
  return std::ranges::all_of(host_.leaders()->groups->all(), [&](const Group& group) {
    return group.dc != dc || joined.contains(group.id);
  });
}

void Transaction::lock_further(std::vector<Part> parts, LockOrder order, Then then) {
  further_ = std::move(parts);
  const uint32_t switched = host_.topology().document().switched;
  const auto ended = [this, order, switched, then = std::move(then)](LockReply reply) {
    blame_switch(host_.topology(), switched, &reply);
    const int64_t now_us = host_.now().mono_us;
    troubled_us_ = reply.verdict == LockVerdict::kDone ? kNever : std::min(troubled_us_, now_us);
    if (reply.verdict == LockVerdict::kDone) return then({});
    if (is_atomic_ && !has_written_) {
      const bool is_defeated = reply.verdict == LockVerdict::kBusy;
      defeats_ += is_defeated ? 1 : 0;
      has_deadlocked_ |= is_defeated && has_intents_;
      return then(failure(error_of(std::move(reply))));
    }
    const bool has_moved = reply.bytes == kMovedError;
    if (!has_written_ && (!has_turn_ || has_moved)) return then(std::string(kStartAgain));
    const bool may_have_moved = reply.bytes.starts_with("-TRYAGAIN") && !order.is_whole;
    const int64_t patience_us = has_moved ? kBusyTimeouts * timeout_us_ : timeout_us_ / 2;
    if (!may_have_moved || now_us >= troubled_us_ + patience_us) {
      return then(failure(error_of(std::move(reply))));
    }
    std::vector<RequestKey> keys;
    for (const Part& part : further_) keys.insert(keys.end(), part.keys.begin(), part.keys.end());
    for (const RequestKey& key : keys) placed_.erase(key.token);
    host_.call_at(now_us + kTroublePauseUs,
                  [self = shared_from_this(), keys, then] { self->extend(keys, then); });
  };
  begin_round(pointers_to(further_), std::move(order), /*has_work=*/false, ended);
}

// --- Under the locks ----------------------------------------------------------------------------

void Transaction::commit(Then then) {
  if (is_atomic_) return commit_atomically(std::move(then));
  wish_.prepares ? commit_prepared(std::move(then)) : then({});
}

void Transaction::commit_atomically(Then then) {
  if (has_lost_locks()) return then(failure(std::string(kLocksLost)));
  const int64_t now_us = host_.now().mono_us;
  std::vector<AtomicCommit::Member> members;
  for (auto& [node, asked] : asked_) {
    if (asked.sure_until_us == kNever) continue;
    const auto part = std::ranges::find(parts_, node, &Part::node);
    const bool has_commands = wish_.prepares && part != parts_.end();
    const bool is_leased =
        now_us < asked.leased_until_us || is_planted(PlantedFault::kTrustsOldLocks);
    members.push_back({node, has_commands ? part->keys : std::vector{asked.key}, asked.standing,
                       has_commands, is_leased});
  }
  const auto commit = std::make_shared<AtomicCommit>(host_, order(LockOrder::Verb::kPrepare),
                                                     client_, std::move(members));
  commit_ = commit;
  interrupt_ = [weak = commit_] {
    if (const std::shared_ptr<AtomicCommit> open = weak.lock()) open->interrupt();
  };
  commit->run([self = shared_from_this(), &ended = *commit, then](LockReply reply) {
    for (AtomicCommit::Member& member : ended.members()) {
      if (member.is_released) self->asked_.erase(member.node);
      const auto part = std::ranges::find(self->parts_, member.node, &Part::node);
      if (self->wish_.prepares && part != self->parts_.end()) part->reply = std::move(member.reply);
    }
    if (reply.verdict == LockVerdict::kDone) return then({});
    if (reply.verdict != LockVerdict::kUnknown || self->has_written_) {
      return then(self->failure(error_of(std::move(reply))));
    }
    ++self->counts_.unknown;
    then(std::string(kUndecidedError));
  });
}

void Transaction::commit_prepared(Then then) {
  DYNO_CHECK(!parts_.empty());
  const auto replies = std::make_shared<std::vector<LockReply>>(parts_.size());
  const auto missing = std::make_shared<size_t>(parts_.size());
  ++counts_.round_trips;
  for (size_t i = 0; i < parts_.size(); ++i) {
    Request request = request_to({parts_[i].node, {}}, order(LockOrder::Verb::kCommit));
    request.keys = parts_[i].keys;
    request.write = true;
    request.repeatable = false;
    request.level = level_;
    host_.send({std::move(request), client_},
               [self = shared_from_this(), replies, missing, i, then](std::string answer) {
                 (*replies)[i] = read_verdict(std::move(answer));
                 if (--*missing == 0) self->end_commit(*replies, then);
               });
  }
  // An owner that the commit does not reach has to fall into doubt.
  for (auto& [node, asked] : asked_) asked.sure_until_us = kNever;
}

void Transaction::end_commit(const std::vector<LockReply>& replies, const Then& then) {
  const auto has_not_run = [](const LockReply& reply) {
    return reply.verdict == LockVerdict::kGone || reply.verdict == LockVerdict::kRefused;
  };
  if (std::ranges::all_of(replies, has_not_run)) {
    release();
    return then(error_of(replies.front()));
  }
  asked_.clear();
  has_written_ = true;
  for (size_t i = 0; i < replies.size(); ++i) {
    if (replies[i].verdict != LockVerdict::kDone) return then(failure({}));
    parts_[i].reply = replies[i].bytes;
  }
  then({});
}

void Transaction::step(Step step, std::function<void(LockReply)> then) {
  if (has_lost_locks()) {
    return host_.call_at(0, [then = std::move(then), error = failure(std::string(kLocksLost))] {
      then({LockVerdict::kRefused, kNoNode, error});
    });
  }
  LockOrder run = order(LockOrder::Verb::kStep);
  run.is_whole = step.is_whole;
  Request request = request_to({step.node, {}}, run);
  request.keys = std::move(step.keys);
  request.write = true;
  request.repeatable = false;
  // Other data centers get nothing of an intent.
  const bool is_withheld = is_atomic_ && (!step.is_whole || step.writes);
  const bool is_led = is_withheld || (step.is_whole && locks_leaders_);
  request.level = is_led ? Level::kDcQuorum : step.is_whole ? Level::kDcOne : level_;
  request.context += step.work.context;
  request.command = std::move(step.work.commands);
  ++counts_.round_trips;
  has_intents_ |= step.writes && is_withheld;
  const bool lasts = step.writes && !is_withheld;
  const auto ended = std::make_shared<std::function<void(LockReply)>>(
      [self = shared_from_this(), lasts, node = step.node, asked_us = host_.now().mono_us,
       then = std::move(then)](LockReply reply) {
        const bool is_done = reply.verdict == LockVerdict::kDone;
        const bool has_run = is_done && reply.bytes != kMovedError;
        self->has_written_ |= lasts && (has_run || reply.verdict == LockVerdict::kUnknown);
        if (is_done) self->note_standing(node, asked_us, std::move(reply.standing));
        if (!is_done) reply.bytes = self->failure(error_of(reply));
        then(std::move(reply));
      });
  interrupt_ = [weak = std::weak_ptr(ended)] {
    const auto open = weak.lock();
    if (open != nullptr && *open) std::exchange(*open, {})({LockVerdict::kUnknown});
  };
  // An intent names its client too, whose reply waits for the compactions that it causes.
  const uint64_t reader = step.writes ? client_ : 0;
  host_.send({std::move(request), lasts ? client_ : 0, reader}, [ended](std::string answer) {
    if (*ended) std::exchange(*ended, {})(read_verdict(std::move(answer)));
  });
}

void Transaction::note_standing(NodeIndex node, int64_t asked_us, LockStanding standing) {
  const auto found = asked_.find(node);
  if (!is_atomic_ || found == asked_.end()) return;
  // Two clocks may differ by a tenth.
  found->second.leased_until_us = asked_us + std::min(standing.lease_us, lock_us_) / 10 * 9;
  found->second.standing = std::move(standing);
}

std::string Transaction::failure(std::string cause) {
  if (has_written_) {
    ++counts_.unknown;
    return std::string(kUnknownError);
  }
  // The last two come from an owner that has died or restarted since it granted its locks.
  const bool may_pass = cause.starts_with("-TRYAGAIN") || cause.starts_with("-CLUSTERDOWN") ||
                        cause.starts_with("-LOADING");
  const bool starts_again = is_atomic_ && may_pass && restarts_ < kRestartsMax &&
                            host_.now().mono_us < born_us_ + kBusyTimeouts * timeout_us_;
  if (!starts_again) return cause;
  ++restarts_;
  ++counts_.restarts;
  return std::string(kStartAgain);
}

void Transaction::release() {
  for (const auto& [node, asked] : std::exchange(asked_, {})) {
    if (node == kNoNode) continue;
    host_.send({request_to({node, asked.key}, order(LockOrder::Verb::kRelease))},
               [](const std::string&) {});
  }
  id_ = {};
  has_turn_ = has_intents_ = is_locking_ = locks_leaders_ = false;
  interrupt_ = {};
  commit_.reset();
  placed_.clear();
}

void Transaction::renew_later() {
  host_.call_at(host_.now().mono_us + lock_us_ / 8, [weak = weak_from_this(), id = id_] {
    const std::shared_ptr<Transaction> self = weak.lock();
    if (self == nullptr || self->id_ != id) return;
    if (self->is_atomic_ && self->interrupt_ && (self->is_overtaken() || self->has_lost_locks())) {
      std::exchange(self->interrupt_, {})();
      if (self->id_ != id) return;
    }
    const int64_t until_us = self->host_.now().mono_us + self->lock_us_;
    for (const auto& [node, asked] : self->asked_) {
      if (asked.sure_until_us == kNever) continue;
      self->host_.send({request_to({node, asked.key}, self->order(LockOrder::Verb::kRenew))},
                       [weak, id, until_us, node = node](std::string answer) {
                         const std::shared_ptr<Transaction> renewed = weak.lock();
                         if (renewed == nullptr || renewed->id_ != id) return;
                         const auto found = renewed->asked_.find(node);
                         if (found == renewed->asked_.end()) return;
                         int64_t& sure_us = found->second.sure_until_us;
                         const LockVerdict verdict = read_verdict(std::move(answer)).verdict;
                         if (verdict == LockVerdict::kDone) sure_us = std::max(sure_us, until_us);
                         if (verdict == LockVerdict::kGone && sure_us != kNever) sure_us = 0;
                       });
    }
    self->renew_later();
  });
}

bool Transaction::is_overtaken() const {
  const Leaders& leaders = *host_.leaders();
  const auto waits = [&](const Part& part) {
    const auto is_its = [&](const auto& each) { return each.node == part.node; };
    return awaits_leader(part) ||
           (locks_leaders_ && std::ranges::none_of(leaders.by_group, is_its));
  };
  // A request that may end the transaction cannot be taken back.
  const bool may_give_way = is_locking_ && !has_written_ && !(locked_ && may_end());
  const bool lacks_leader =
      may_give_way && (std::ranges::any_of(parts_, waits) || std::ranges::any_of(further_, waits));
  for (const auto& [node, asked] : asked_) {
    for (const auto& [group_term, has_intent] : asked.standing.groups) {
      const size_t group = leaders.groups->find(group_term.group);
      if (group != Groups::kNone && leaders.by_group[group].term > group_term.term) return true;
      // The group that it waits for may wait for its locks.
      if (lacks_leader || (is_locking_ && switched_ != host_.topology().document().switched)) {
        return true;
      }
    }
  }
  return false;
}

bool Transaction::has_lost_locks() const {
  // An owner that has prepared needs no more of the coordinator, and its answers say so.
  if (!commit_.expired()) return false;
  const int64_t now_us = host_.now().mono_us;
  return std::ranges::any_of(asked_,
                             [&](const auto& each) { return each.second.sure_until_us <= now_us; });
}

}  // namespace dyno
