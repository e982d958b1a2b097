// SPDX-License-Identifier: Apache-2.0
#include "ring/transactions/lock_table.h"

#include <algorithm>

#include "ring/core/planted_fault.h"

namespace dyno {
namespace {

// A command that was held up may have gone elsewhere, or lost its client.
constexpr int64_t kComeBackUs = 10 * kMicrosPerMs;

}  // namespace

class LockTable::Change {
 public:
  explicit Change(LockTable& table) : table_(table), guard_(table.mutex_) {}
  ~Change() {
    const bool is_active = !table_.locks_.empty() || !table_.whole_.is_unused();
    // A script that may use any key waits until there is no lock at all.
    table_.has_changed_ |= table_.is_active_.exchange(is_active) && !is_active;
    const bool has_changed = std::exchange(table_.has_changed_, false);
    if (has_changed) table_.epoch_.fetch_add(1);
    const auto leaving = std::exchange(table_.leaving_, {});
    guard_.unlock();
    if (has_changed && table_.changed_) table_.changed_();
  }
  Change(const Change&) = delete;
  Change& operator=(const Change&) = delete;

 private:
  LockTable& table_;
  std::unique_lock<std::mutex> guard_;
};

bool LockTable::Lock::excludes(bool writes) const {
  return std::ranges::any_of(holders, [&](const auto& each) { return writes || each.second; });
}

int64_t LockTable::Holder::due_us() const {
  if (state == State::kFenced) return 0;
  if (state == State::kPinned) return kNever;
  const bool may_doubt = prepared && !is_atomic && state == State::kHolding;
  return heard_us + (may_doubt ? timeout_us / 2 : timeout_us);
}

std::optional<LockVerdict> LockTable::admit(int64_t now_us, const LockOrder& order,
                                            std::span<const RequestKey> keys, std::string* context,
                                            std::string* commands) {
  using Verb = LockOrder::Verb;
  using State = Holder::State;
  const Change change(*this);
  now_us_ = now_us;
  if (const auto ended = ended_.find(order.id); ended != ended_.end()) {
    return ended->second ? LockVerdict::kCommitted : LockVerdict::kGone;
  }
  const auto found = holders_.find(order.id);
  Holder* holder = found == holders_.end() ? nullptr : &found->second;
  if (holder != nullptr && holder->state == State::kCommitting) return LockVerdict::kCommitted;
  const bool is_holding = holder != nullptr && holder->state == State::kHolding;
  switch (order.verb) {
    case Verb::kLock: {
      if (!is_holding && (holder != nullptr || order.extends)) return LockVerdict::kGone;
      const std::optional<LockVerdict> verdict = lock(now_us, order, keys);
      if (verdict == LockVerdict::kDone && order.prepares) {
        Holder& granted = holders_.at(order.id);
        granted.prepared = {{order, {keys.begin(), keys.end()}}, *context, *commands};
        look_at(granted.due_us());
      }
      return verdict;
    }
    case Verb::kStep:
    case Verb::kRenew:
      if (!is_holding || (order.verb == Verb::kStep && !has_locks(order, keys))) break;
      holder->heard_us = now_us;
      return LockVerdict::kDone;
    case Verb::kCommit:
    case Verb::kResolve:
      if (holder == nullptr || !holder->prepared) break;
      if (!is_holding && order.verb == Verb::kCommit && !is_planted(PlantedFault::kCommitsAfterNo))
        break;
      holder->state = State::kCommitting;
      holder->heard_us = now_us;
      *context = std::move(holder->prepared->context);
      *commands = std::move(holder->prepared->commands);
      return LockVerdict::kDone;
    case Verb::kPrepare:
    case Verb::kDecide:
      if (!is_holding) break;
      holder->heard_us = now_us;
      if (auto prepared = std::exchange(holder->prepared, std::nullopt)) {
        *context = std::move(prepared->context);
        *commands = std::move(prepared->commands);
      }
      return LockVerdict::kDone;
    case Verb::kFinish:
      break;
    case Verb::kAsk:
      if (holder == nullptr) end(now_us, order.id, order.timeout_us);
      if (is_holding && holder->prepared) {
        holder->state = State::kFenced;
        look_at(0);
      }
      break;
    case Verb::kRelease:
      end(now_us, order.id, order.timeout_us);
      break;
  }
  return LockVerdict::kGone;
}

std::optional<LockVerdict> LockTable::lock(int64_t now_us, const LockOrder& order,
                                           std::span<const RequestKey> keys) {
  std::vector<Token> tokens;
  for (size_t i = 0; i < keys.size() && !order.is_whole; ++i) tokens.push_back(keys[i].token);
  std::ranges::sort(tokens);
  tokens.erase(std::unique(tokens.begin(), tokens.end()), tokens.end());
  const Obstacle obstacle = obstacle_for(order, tokens);
  if (obstacle == Obstacle::kNone) {
    drop_want(order.id);
    grant(now_us, order, tokens);
    return LockVerdict::kDone;
  }
  const auto want = wants_.find(order.id);
  const bool is_overdue = want != wants_.end() && now_us >= want->second.until_us;
  if (is_overdue || (obstacle == Obstacle::kOlder && !order.is_patient)) {
    drop_want(order.id);
    return LockVerdict::kBusy;
  }
  if (want == wants_.end()) add_want(now_us, order, std::move(tokens));
  return std::nullopt;
}

LockTable::Obstacle LockTable::obstacle_in(const Lock& lock, const LockOrder& order) const {
  if (is_planted(PlantedFault::kLocksShared)) return Obstacle::kNone;
  const Rank rank{order.age, order.id};
  Obstacle obstacle = Obstacle::kNone;
  for (const auto& [id, is_exclusive] : lock.holders) {
    if (id == order.id || !(is_exclusive || order.is_exclusive)) continue;
    if (Rank{holders_.at(id).age, id} < rank) return Obstacle::kOlder;
    obstacle = Obstacle::kYounger;
  }
  // Those that wait here wait for this transaction.
  if (lock.holders.contains(order.id)) return obstacle;
  if (lock.is_awaited) return Obstacle::kOlder;
  for (auto want = lock.wants.begin(); want != lock.wants.end() && want->first < rank; ++want) {
    if (want->second || order.is_exclusive) return Obstacle::kOlder;
  }
  return obstacle;
}

LockTable::Obstacle LockTable::obstacle_for(const LockOrder& order,
                                            std::span<const Token> tokens) const {
  Obstacle worst = obstacle_in(whole_, order);
  for (auto each = locks_.begin(); order.is_whole && each != locks_.end(); ++each) {
    worst = std::max(worst, obstacle_in(each->second, order));
  }
  for (size_t i = 0; i < tokens.size() && worst != Obstacle::kOlder; ++i) {
    const auto found = locks_.find(tokens[i]);
    if (found != locks_.end()) worst = std::max(worst, obstacle_in(found->second, order));
  }
  return worst;
}

void LockTable::grant(int64_t now_us, const LockOrder& order, std::span<const Token> tokens) {
  const auto [at, is_new] = holders_.try_emplace(order.id);
  Holder& holder = at->second;
  if (is_new) holder.number = ++last_holder_;
  holder.age = is_new ? order.age : std::min(holder.age, order.age);
  holder.heard_us = now_us;
  holder.timeout_us = order.timeout_us;
  holder.is_atomic = order.is_atomic;
  look_at(holder.due_us());
  if (order.is_whole) whole_.holders[order.id] |= order.is_exclusive;
  for (const Token token : tokens) {
    Lock& lock = locks_[token];
    if (!lock.holders.contains(order.id)) holder.tokens.push_back(token);
    lock.holders[order.id] |= order.is_exclusive;
  }
  // Younger ones that wait must now give way.
  has_changed_ |= !wants_.empty();
}

void LockTable::add_want(int64_t now_us, const LockOrder& order, std::vector<Token> tokens) {
  const Rank rank{order.age, order.id};
  if (order.is_whole) whole_.wants[rank] = order.is_exclusive;
  for (const Token token : tokens) locks_[token].wants[rank] = order.is_exclusive;
  // Its request must not time out first. One that holds other locks gives them up sooner.
  const int64_t usual_us = order.timeout_us / (order.is_patient ? 2 : 8);
  const int64_t until_us = now_us + (order.patience_us != 0 ? order.patience_us : usual_us);
  wants_[order.id] = {order.age, std::move(tokens), until_us};
  look_at(until_us);
  ++counts_.waits;
}

void LockTable::drop_want(TransactionId id) {
  const auto want = wants_.extract(id);
  if (want.empty()) return;
  const Rank rank{want.mapped().age, id};
  whole_.wants.erase(rank);
  for (const Token token : want.mapped().tokens) {
    const auto lock = locks_.find(token);
    lock->second.wants.erase(rank);
    if (lock->second.is_unused()) locks_.erase(lock);
  }
  has_changed_ = true;
}

bool LockTable::has_locks(const LockOrder& order, std::span<const RequestKey> keys) const {
  if (order.is_whole) return whole_.holders.contains(order.id);
  return std::ranges::all_of(keys, [&](const RequestKey& key) {
    const auto found = locks_.find(key.token);
    return found != locks_.end() && found->second.holders.contains(order.id);
  });
}

void LockTable::end(int64_t now_us, TransactionId id, int64_t timeout_us) {
  drop_want(id);
  const auto found = holders_.find(id);
  const bool is_known = found != holders_.end();
  if (ended_.emplace(id, is_known && found->second.state == Holder::State::kCommitting).second) {
    forgotten_at_.emplace_back(now_us + 2 * timeout_us, id);
    look_at(now_us + 3 * timeout_us);
  }
  if (!is_known) return;
  Holder& holder = found->second;
  if (holder.pin.expired()) return drop(now_us, id);
  holder.state = Holder::State::kPinned;
  holder.prepared.reset();
  leaving_.push_back(std::move(holder.participant));
}

void LockTable::tell_written(TransactionId id, const Holder& holder) const {
  const auto is_writer = [id](const Lock& lock) {
    const auto found = lock.holders.find(id);
    return found != lock.holders.end() && found->second;
  };
  if (is_writer(whole_)) return written_({});
  std::vector<SlotIndex> slots;
  for (const Token token : holder.tokens) {
    if (is_writer(locks_.at(token))) slots.push_back(slot_of(token));
  }
  if (!slots.empty()) written_(slots);
}

void LockTable::drop(int64_t now_us, TransactionId id) {
  const auto holder = holders_.extract(id);
  if (written_) tell_written(id, holder.mapped());
  whole_.holders.erase(id);
  for (const Token token : holder.mapped().tokens) {
    const auto found = locks_.find(token);
    Lock& lock = found->second;
    lock.holders.erase(id);
    if (lock.is_awaited && lock.holders.empty()) {
      lock.awaited_until_us = now_us + kComeBackUs;
      look_at(lock.awaited_until_us);
    }
    if (lock.is_unused()) locks_.erase(found);
  }
  has_changed_ = true;
}

void LockTable::committed(int64_t now_us, TransactionId id) {
  const Change change(*this);
  const auto found = holders_.find(id);
  if (found != holders_.end()) end(now_us, id, found->second.timeout_us);
}

void LockTable::release(int64_t now_us, const LockOrder& order) {
  const Change change(*this);
  end(now_us_ = now_us, order.id, order.timeout_us);
}

LockPin LockTable::pin(TransactionId id, Holder& holder) {
  LockPin pin = holder.pin.lock();
  if (pin != nullptr) return pin;
  pin = LockPin(this, [table = std::weak_ptr(self_), id](void*) {
    if (const auto alive = table.lock()) (*alive)->unpinned(id);
  });
  holder.pin = pin;
  return pin;
}

void LockTable::unpinned(TransactionId id) {
  const Change change(*this);
  const auto found = holders_.find(id);
  const bool is_over = found != holders_.end() && found->second.pin.expired() &&
                       found->second.state == Holder::State::kPinned;
  if (is_over) drop(now_us_, id);
}

std::shared_ptr<Participant> LockTable::participant(TransactionId id, SharedLogs& logs) {
  const Change change(*this);
  const auto found = holders_.find(id);
  if (found == holders_.end() || found->second.state != Holder::State::kHolding) return nullptr;
  Holder& holder = found->second;
  if (holder.participant == nullptr) {
    holder.kept = holder.participant = std::make_shared<Participant>(id, logs, pin(id, holder));
  }
  return holder.participant;
}

bool LockTable::may_decide(TransactionId id) const {
  const std::lock_guard guard(mutex_);
  const auto found = holders_.find(id);
  return found != holders_.end() && !found->second.kept.expired();
}

LockPin LockTable::seize(TransactionId id, std::span<const Token> tokens, bool is_whole) {
  const Change change(*this);
  const auto [at, is_new] = holders_.try_emplace(id);
  Holder& holder = at->second;
  if (is_new) {
    holder.number = ++last_holder_;
    holder.state = Holder::State::kPinned;
  }
  for (const Token token : tokens) {
    if (locks_[token].holders.insert_or_assign(id, true).second) holder.tokens.push_back(token);
  }
  if (is_whole) whole_.holders[id] = true;
  return pin(id, holder);
}

void LockTable::abort(int64_t now_us, TransactionId id) {
  const Change change(*this);
  const auto found = holders_.find(id);
  if (found == holders_.end() || found->second.state != Holder::State::kInDoubt) return;
  end(now_us, id, found->second.timeout_us);
}

bool LockTable::holds_up(std::span<const Token> tokens, bool writes) {
  if (tokens.empty() || is_planted(PlantedFault::kIgnoresLocks)) return false;
  const Change change(*this);
  bool is_held_up = whole_.excludes(writes);
  for (const Token token : tokens) {
    const auto found = locks_.find(token);
    if (found == locks_.end()) continue;
    Lock& lock = found->second;
    if (lock.excludes(writes)) {
      is_held_up = lock.is_awaited = true;
      lock.awaited_until_us = kNever;
    } else if (lock.is_awaited && lock.holders.empty()) {
      lock.is_awaited = false;
      has_changed_ |= !lock.wants.empty() || !whole_.wants.empty();
      if (lock.is_unused()) locks_.erase(found);
    }
  }
  counts_.held_up += is_held_up ? 1 : 0;
  return is_held_up;
}

bool LockTable::holds_up_reader(TokenRange range, bool waits) {
  std::vector<Token> tokens = {range.first};
  std::unique_lock guard(mutex_);
  bool is_held_up = whole_.excludes(/*writes=*/false);
  std::for_each(locks_.lower_bound(range.first), locks_.upper_bound(range.last),
                [&](const auto& each) {
                  tokens.push_back(each.first);
                  is_held_up |= each.second.excludes(/*writes=*/false);
                });
  guard.unlock();
  return waits || !is_held_up ? holds_up(tokens, /*writes=*/false) : true;
}

bool LockTable::is_locked(Token token) const {
  const TokenRange range{token, token};
  return holds_any({&range, 1});
}

bool LockTable::holds_any(std::span<const TokenRange> ranges, uint64_t last_holder) const {
  const std::lock_guard guard(mutex_);
  const auto is_held = [&](const Lock& lock) {
    return std::ranges::any_of(lock.holders, [&](const auto& each) {
      return holders_.at(each.first).number <= last_holder;
    });
  };
  return std::ranges::any_of(ranges, [&](TokenRange range) {
    return is_held(whole_) ||
           std::any_of(locks_.lower_bound(range.first), locks_.upper_bound(range.last),
                       [&](const auto& each) { return is_held(each.second); });
  });
}

uint64_t LockTable::last_holder() const {
  const std::lock_guard guard(mutex_);
  return last_holder_;
}

bool LockTable::has_holder_up_to(uint64_t number) const {
  const std::lock_guard guard(mutex_);
  return std::ranges::any_of(holders_,
                             [&](const auto& each) { return each.second.number <= number; });
}

bool LockTable::is_in_doubt(TransactionId id) const {
  const std::lock_guard guard(mutex_);
  const auto found = holders_.find(id);
  return found != holders_.end() && found->second.state == Holder::State::kInDoubt;
}

void LockTable::look_at(int64_t at_us) {
  if (at_us < next_timeout_us_.load()) next_timeout_us_.store(at_us);
}

std::vector<Doubt> LockTable::handle_timeout(int64_t now_us) {
  const Change change(*this);
  next_timeout_us_.store(kNever);
  now_us_ = now_us;
  std::vector<Doubt> doubts;
  for (auto next = holders_.begin(); next != holders_.end();) {
    auto& [id, holder] = *next++;
    const bool may_doubt =
        holder.prepared && !holder.is_atomic && holder.state <= Holder::State::kFenced;
    if (may_doubt && holder.due_us() <= now_us) {
      holder.state = Holder::State::kInDoubt;
      doubts.push_back(holder.prepared->doubt);
    }
    if (holder.due_us() > now_us) {
      look_at(holder.due_us());
    } else if (!is_planted(PlantedFault::kLocksForEver)) {
      ++counts_.expired;
      end(now_us, id, holder.timeout_us);
    }
  }
  for (auto next = wants_.begin(); next != wants_.end();) {
    auto& [id, want] = *next++;
    if (want.until_us <= now_us && std::exchange(want.is_overdue, true)) {
      // Its request has ended without asking again.
      if (now_us >= want.until_us + kComeBackUs) {
        drop_want(id);
        continue;
      }
    }
    has_changed_ |= want.is_overdue;
    look_at(want.until_us + (want.is_overdue ? kComeBackUs : 0));
  }
  for (auto at = locks_.begin(); at != locks_.end();) {
    Lock& lock = at->second;
    if (lock.is_awaited && lock.awaited_until_us <= now_us) {
      lock.is_awaited = false;
      has_changed_ = true;
    }
    if (lock.is_awaited) look_at(lock.awaited_until_us);
    at = lock.is_unused() ? locks_.erase(at) : std::next(at);
  }
  for (; !forgotten_at_.empty() && forgotten_at_.front().first <= now_us; forgotten_at_.pop_front())
    ended_.erase(forgotten_at_.front().second);
  if (!forgotten_at_.empty()) look_at(forgotten_at_.front().first + 10 * kComeBackUs);
  return doubts;
}

LockTable::Counts LockTable::counts() const {
  const std::lock_guard guard(mutex_);
  Counts counts = counts_;
  counts.holders = holders_.size();
  return counts;
}

}  // namespace dyno
