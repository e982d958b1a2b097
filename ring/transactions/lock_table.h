// SPDX-License-Identifier: Apache-2.0
//
// An owner's part in transactions over several owners: which of them have locked which tokens, and
// what they have prepared. One per node. Thread-safe.
//
// A request gets all its locks or none. Deadlocks are prevented by wait-die (Rosenkrantz et al.,
// 1978): a transaction waits only for younger ones, and is else told kBusy. A patient one waits
// for any; it has no other locks, or is the oldest. Those that wait go before younger ones, and so
// does a command that a lock has held up.
//
// Nobody waits in here. Whoever is told to wait asks again when the epoch has grown.
//
// Locks expire `timeout_us` after their coordinator was last heard. After half of that, a prepared
// transaction is in doubt: it accepts no commit any more, and goes to a DoubtResolver. The locks
// of an atomic one outlast its end for as long as they are pinned
// (ring/consensus/proposals/write_intent.h).
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "protocol/token_range.h"
#include "ring/core/machine.h"
#include "ring/transactions/lock_order.h"

namespace dyno {

// A prepared transaction whose coordinator is silent.
struct Doubt {
  LockOrder order;  // By which it was prepared.
  std::vector<RequestKey> keys;
};

class LockTable final : public IntentLocks {
 public:
  struct Counts {
    uint64_t holders = 0;  // At present.
    uint64_t waits = 0;    // Requests for locks that had to wait.
    uint64_t held_up = 0;  // How often other commands had to.
    uint64_t expired = 0;  // Holders.
  };

  // `changed` is called when the epoch has grown, and `written` with the slots of exclusive locks
  // that are about to end, or with none for the whole node. Any thread calls them, and they must
  // not use the table.
  using Written = std::function<void(std::span<const SlotIndex>)>;
  explicit LockTable(std::function<void()> changed = {}, Written written = {})
      : changed_(std::move(changed)), written_(std::move(written)) {}

  // Carries out an order that came with these keys, context and commands. Nothing: it has to wait.
  // After kDone the caller runs `commands`, unless the order prepares them. A commit replaces both
  // texts by those that were prepared, and must be followed by committed().
  [[nodiscard]] std::optional<LockVerdict> admit(int64_t now_us, const LockOrder& order,
                                                 std::span<const RequestKey> keys,
                                                 std::string* context, std::string* commands);
  void committed(int64_t now_us, TransactionId id);
  // Of an atomic transaction that has locks here; else null.
  [[nodiscard]] std::shared_ptr<Participant> participant(TransactionId id, SharedLogs& logs);
  // As the order kRelease.
  void release(int64_t now_us, const LockOrder& order);

  // IntentLocks.
  [[nodiscard]] bool may_decide(TransactionId id) const override;
  [[nodiscard]] LockPin seize(TransactionId id, std::span<const Token> tokens,
                              bool is_whole) override;

  // Whether a command of no transaction has to wait.
  [[nodiscard]] bool holds_up(std::span<const Token> tokens, bool writes);
  [[nodiscard]] bool holds_up_reader(TokenRange range, bool waits);
  [[nodiscard]] bool is_locked(Token token) const;
  // Whether a holder, up to that number, has locked a token of these ranges.
  [[nodiscard]] bool holds_any(std::span<const TokenRange> ranges,
                               uint64_t last_holder = UINT64_MAX) const;
  // False: nothing is locked, and nobody waits.
  [[nodiscard]] bool is_active() const { return is_active_.load(); }
  [[nodiscard]] uint64_t epoch() const { return epoch_.load(); }

  // Holders are numbered as they come, from 1 on.
  [[nodiscard]] uint64_t last_holder() const;
  [[nodiscard]] bool has_holder_up_to(uint64_t number) const;

  [[nodiscard]] int64_t next_timeout() const { return next_timeout_us_.load(); }
  // Returns each doubt once.
  [[nodiscard]] std::vector<Doubt> handle_timeout(int64_t now_us);
  [[nodiscard]] bool is_in_doubt(TransactionId id) const;
  // No other owner has committed it, nor will.
  void abort(int64_t now_us, TransactionId id);

  [[nodiscard]] Counts counts() const;

 private:
  using Rank = std::pair<uint64_t, TransactionId>;  // By age.
  // Of one token, or of the whole node. The flags say that a lock is exclusive.
  struct Lock {
    [[nodiscard]] bool is_unused() const { return holders.empty() && wants.empty() && !is_awaited; }
    [[nodiscard]] bool excludes(bool writes) const;

    std::map<TransactionId, bool> holders;
    std::map<Rank, bool> wants;
    bool is_awaited = false;            // By a command of no transaction,
    int64_t awaited_until_us = kNever;  // which has so long to come back.
  };
  struct Prepared {
    Doubt doubt;
    std::string context;
    std::string commands;
  };
  struct Holder {
    enum class State : uint8_t { kHolding, kFenced, kInDoubt, kCommitting, kPinned };

    [[nodiscard]] int64_t due_us() const;

    uint64_t number = 0;
    uint64_t age = 0;
    int64_t heard_us = 0;
    int64_t timeout_us = 0;
    State state = State::kHolding;
    std::vector<Token> tokens;
    std::optional<Prepared> prepared;
    bool is_atomic = false;
    std::shared_ptr<Participant> participant;  // Until it ends. An order may keep it for longer.
    std::weak_ptr<Participant> kept;
    std::weak_ptr<void> pin;
  };
  struct Want {
    uint64_t age = 0;
    std::vector<Token> tokens;
    int64_t until_us = 0;
    bool is_overdue = false;
  };
  enum class Obstacle : uint8_t { kNone, kYounger, kOlder };
  // Holds the mutex, and tells of changes when it ends.
  class Change;

  [[nodiscard]] std::optional<LockVerdict> lock(int64_t now_us, const LockOrder& order,
                                                std::span<const RequestKey> keys);
  [[nodiscard]] Obstacle obstacle_in(const Lock& lock, const LockOrder& order) const;
  [[nodiscard]] Obstacle obstacle_for(const LockOrder& order, std::span<const Token> tokens) const;
  void grant(int64_t now_us, const LockOrder& order, std::span<const Token> tokens);
  void add_want(int64_t now_us, const LockOrder& order, std::vector<Token> tokens);
  void drop_want(TransactionId id);
  [[nodiscard]] bool has_locks(const LockOrder& order, std::span<const RequestKey> keys) const;
  // The transaction loses its locks, and gets no others.
  void end(int64_t now_us, TransactionId id, int64_t timeout_us);
  void tell_written(TransactionId id, const Holder& holder) const;
  [[nodiscard]] LockPin pin(TransactionId id, Holder& holder);
  void unpinned(TransactionId id);
  // Takes its locks away.
  void drop(int64_t now_us, TransactionId id);
  void look_at(int64_t at_us);

  const std::function<void()> changed_;
  const Written written_;
  std::atomic<bool> is_active_{false};
  std::atomic<uint64_t> epoch_{1};
  std::atomic<int64_t> next_timeout_us_{kNever};

  mutable std::mutex mutex_;
  std::map<Token, Lock> locks_;  // Guarded by mutex_, as is what follows.
  Lock whole_;
  std::map<TransactionId, Holder> holders_;
  std::map<TransactionId, Want> wants_;
  std::map<TransactionId, bool> ended_;  // Whether they have committed.
  std::deque<std::pair<int64_t, TransactionId>> forgotten_at_;
  uint64_t last_holder_ = 0;
  bool has_changed_ = false;
  int64_t now_us_ = 0;
  // Their ends come back to the table, and so wait until it is unlocked.
  std::vector<std::shared_ptr<Participant>> leaving_;
  Counts counts_;
  // Pins may outlive the table.
  const std::shared_ptr<LockTable*> self_ = std::make_shared<LockTable*>(this);
};

}  // namespace dyno
