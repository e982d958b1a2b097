// SPDX-License-Identifier: Apache-2.0
#include "ring/transactions/transaction.h"

#include <algorithm>
#include <utility>

#include "protocol/check.h"

namespace dyno {
namespace {

// The ages of the transaction that has the turn, and of others that have written.
constexpr uint64_t kTurnAge = 0;
constexpr uint64_t kWriterAge = 1;
// How often ring.timeout a transaction waits for others, whose locks may last for one.
constexpr int64_t kBusyTimeouts = 5;
constexpr int64_t kTroublePauseUs = 10 * kMicrosPerMs;

constexpr std::string_view kStaysBusy = "-TRYAGAIN other transactions keep the keys locked\r\n";
constexpr std::string_view kLocksLost = "-TRYAGAIN an owner of the keys has lost their locks\r\n";
constexpr std::string_view kNoLocks = "-TRYAGAIN an owner of the keys does not answer\r\n";

// The error for a request that has applied nothing that matters.
std::string error_of(LockReply reply) {
  if (reply.verdict == LockVerdict::kRefused) return std::move(reply.bytes);
  if (reply.verdict == LockVerdict::kBusy) return std::string(kStaysBusy);
  return std::string(reply.verdict == LockVerdict::kUnknown ? kNoLocks : kLocksLost);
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
      timeout_us_(host.timeout_us()),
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

LockOrder Transaction::order(LockOrder::Verb verb) const {
  return {.verb = verb, .id = id_, .level = level_, .timeout_us = timeout_us_};
}

LockOrder Transaction::lock_order(bool is_patient) const {
  LockOrder lock = order(LockOrder::Verb::kLock);
  lock.is_exclusive = wish_.writes;
  lock.is_patient = is_patient || has_turn_ || has_written_;
  lock.age = has_turn_ ? kTurnAge : has_written_ ? kWriterAge : age_;
  return lock;
}

// --- The first locks ----------------------------------------------------------------------------

void Transaction::lock(Wish wish, Then then) {
  DYNO_CHECK(!has_written_ && (!wish.prepares || !wish.turn));
  wish_ = std::move(wish);
  locked_ = std::move(then);
  began_us_ = host_.now().mono_us;
  attempt();
}

void Transaction::attempt() {
  release();
  id_ = host_.next_id();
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
    return lock;
  };
  const auto ended = [this](LockReply reply) { end_attempt(std::move(reply)); };
  const auto busy = std::ranges::find(rest, busy_node_, &Part::node);
  if (busy == rest.end() || rest.size() == 1 || has_turn_) {
    return begin_round(rest, first_order(rest.size() == 1), /*has_work=*/true, ended);
  }
  const Parts first = {*busy};
  rest.erase(busy);
  begin_round(first, first_order(true), /*has_work=*/true,
              [this, rest, ended, lock = first_order(false)](LockReply reply) {
                if (reply.verdict != LockVerdict::kDone) return ended(std::move(reply));
                begin_round(rest, lock, /*has_work=*/true, ended);
              });
}

void Transaction::end_attempt(LockReply reply) {
  if (reply.verdict == LockVerdict::kDone && has_lost_locks()) reply.verdict = LockVerdict::kGone;
  if (reply.verdict == LockVerdict::kDone) return std::exchange(locked_, {})({});
  release();
  const int64_t now_us = host_.now().mono_us;
  const bool is_busy = reply.verdict == LockVerdict::kBusy;
  const bool has_moved = reply.bytes == kMovedError;
  if (has_moved) detours_.clear();
  busy_node_ = is_busy ? reply.node : kNoNode;
  if (!is_busy && !has_moved) troubled_us_ = std::min(troubled_us_, now_us);
  const bool is_final =
      reply.verdict == LockVerdict::kRefused && !reply.bytes.starts_with("-TRYAGAIN");
  const int64_t until_us = is_busy || has_moved ? began_us_ + kBusyTimeouts * timeout_us_
                                                : troubled_us_ + timeout_us_ / 2;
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

NodeIndex Transaction::awaited_owner(NodeIndex owner, Token token) const {
  const Topology& topology = host_.topology();
  if (topology.phase() != ChangePhase::kSwitch || owner == kNoNode || !has_written_) return kNoNode;
  const Topology before = before_switch(topology);
  if (host_.has_leader(level_)) {
    // The former group does not end while its leader has locks.
    for (const auto& [node, asked] : asked_) {
      if (asked.sure_until_us != kNever && asked.switched != topology.document().switched &&
          have_same_owners(before, asked.key.token, token))
        return node;
    }
    return kNoNode;
  }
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
  for (Part* part : parts) ask(round, part);
}

void Transaction::ask(const std::shared_ptr<Round>& round, Part* part) {
  LockOrder lock = round->order;
  for (const Part& other : parts_) {
    if (lock.prepares && &other != part) lock.others.push_back({other.node, other.keys.front()});
  }
  const Asked anew{.key = part->keys.front(), .switched = host_.topology().document().switched};
  const Asked& asked = asked_.try_emplace(part->node, anew).first->second;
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
  request.level = lock.is_whole ? Level::kDcOne : level_;
  request.is_under_locks = lock.extends || lock.is_whole || is_of_former_layout;
  if (request.is_under_locks) request.only_node = part->node;
  request.keys = part->keys;
  Work work = round->has_work ? wish_.work(*part) : Work{};
  request.context = with_lock_order(lock, work.context);
  request.command = std::move(work.commands);
  host_.send({std::move(request)}, [self = shared_from_this(), round, part,
                                    expected = Owner{part->node, part->keys.front()},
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
    const Asked anew{.key = part->keys.front(), .switched = host_.topology().document().switched};
    Asked& asked = asked_.try_emplace(reply.node, anew).first->second;
    asked.sure_until_us = asked_us + timeout_us_;
    part->reply = std::move(reply.bytes);
  }
  if (reply.verdict == LockVerdict::kDone && reply.node != part->node) {
    // The ring has routed it elsewhere. Other owners, and the work, depend on where the keys are.
    detours_[host_.runner_of(part->keys.front().token, level_)] = reply.node;
    for (const RequestKey& key : part->keys) placed_[key.token] = reply.node;
    if (round->has_work) reply.verdict = LockVerdict::kGone;
  }
  reply.node = part->node;
  if (reply.verdict != LockVerdict::kDone || --round->missing == 0) {
    std::exchange(round->then, {})(std::move(reply));
  }
}

void Transaction::extend(std::vector<RequestKey> keys, Then then) {
  lock_further(place(keys), lock_order(/*is_patient=*/false), std::move(then));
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

void Transaction::lock_further(std::vector<Part> parts, LockOrder order, Then then) {
  further_ = std::move(parts);
  const auto ended = [this, order, then = std::move(then)](LockReply reply) {
    const int64_t now_us = host_.now().mono_us;
    troubled_us_ = reply.verdict == LockVerdict::kDone ? kNever : std::min(troubled_us_, now_us);
    if (reply.verdict == LockVerdict::kDone) return then({});
    const bool has_moved = reply.bytes == kMovedError;
    if (!has_written_ && (!has_turn_ || has_moved)) return then(std::string(kNeedsTurn));
    const bool may_have_moved = reply.bytes.starts_with("-TRYAGAIN") && !order.is_whole;
    // The group that it waits for may wait for its locks, and with it all clients of that group.
    const auto is_of_former_group = [this](const auto& each) {
      return host_.has_leader(level_) &&
             each.second.switched != host_.topology().document().switched;
    };
    const bool may_wait = has_moved && std::ranges::none_of(asked_, is_of_former_group);
    const int64_t patience_us = may_wait ? kBusyTimeouts * timeout_us_ : timeout_us_ / 2;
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
  DYNO_CHECK(wish_.prepares && !parts_.empty());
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
  request.level = step.is_whole ? Level::kDcOne : level_;
  request.context += step.work.context;
  request.command = std::move(step.work.commands);
  ++counts_.round_trips;
  host_.send({std::move(request), step.writes ? client_ : 0},
             [self = shared_from_this(), writes = step.writes,
              then = std::move(then)](std::string answer) {
               LockReply reply = read_verdict(std::move(answer));
               const bool is_done = reply.verdict == LockVerdict::kDone;
               const bool has_run = is_done && reply.bytes != kMovedError;
               self->has_written_ |= writes && (has_run || reply.verdict == LockVerdict::kUnknown);
               if (!is_done) reply.bytes = self->failure(error_of(reply));
               then(std::move(reply));
             });
}

std::string Transaction::failure(std::string cause) {
  if (!has_written_) return cause;
  ++counts_.unknown;
  return std::string(kUnknownError);
}

void Transaction::release() {
  for (const auto& [node, asked] : std::exchange(asked_, {})) {
    if (node == kNoNode) continue;
    host_.send({request_to({node, asked.key}, order(LockOrder::Verb::kRelease))},
               [](const std::string&) {});
  }
  id_ = {};
  has_turn_ = false;
  placed_.clear();
}

void Transaction::renew_later() {
  host_.call_at(host_.now().mono_us + timeout_us_ / 8, [weak = weak_from_this(), id = id_] {
    const std::shared_ptr<Transaction> self = weak.lock();
    if (self == nullptr || self->id_ != id) return;
    const int64_t until_us = self->host_.now().mono_us + self->timeout_us_;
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

bool Transaction::has_lost_locks() const {
  const int64_t now_us = host_.now().mono_us;
  return std::ranges::any_of(asked_,
                             [&](const auto& each) { return each.second.sure_until_us <= now_us; });
}

}  // namespace dyno
