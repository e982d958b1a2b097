// SPDX-License-Identifier: Apache-2.0
//
// Carries out one LockOrder at an owner, around the commands that it runs. For one thread at a
// time.
//
//   admit()      perhaps several times; then, if there are commands,
//   begin()      before each go at them, and
//   conclude()
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ring/consensus/proposals/shared_logs.h"
#include "ring/core/entry_store.h"
#include "ring/core/outbox.h"
#include "ring/transactions/lock_table.h"

namespace dyno {

class OrderRun {
 public:
  // What a node's lanes have for it.
  struct Place {
    LockTable& table;
    SharedLogs& logs;
    EntryStore& store;
    NodeIndex self = kNoNode;
    uint32_t epoch = 0;
    int64_t now_us = 0;
  };
  enum class Next : uint8_t {
    kWait,      // Until the table's epoch has grown.
    kRun,       // The commands that the run has now.
    kConclude,  // There are none, or the order is refused.
  };

  explicit OrderRun(LockOrder order) : order_(std::move(order)) {}

  [[nodiscard]] const LockOrder& order() const { return order_; }
  // Null unless it is atomic, and admitted.
  [[nodiscard]] Participant* participant() const { return participant_.get(); }
  // Its commands are the transaction's for good: it must not be refused any more.
  [[nodiscard]] bool is_admitted() const { return is_admitted_; }

  // `is_late`: its sender has given up.
  [[nodiscard]] Next admit(const Place& place, bool is_late, Outbox::Run* run);
  // The commands are about to write with this commit wait.
  void begin(CommitWait* commit_wait) const {
    commit_wait->withhold_in(writes() ? participant_.get() : nullptr);
    commit_wait->keep_images_in(images_);
  }
  // For LockOrder::may_end: the commands need more keys. What they have written is withheld, if
  // they still have their slots.
  void withhold(CommitWait* commit_wait) const { commit_wait->withhold_in(participant_.get()); }
  // After an abort, the keys that it writes are replaced from another member.
  void keep_no_images() const {
    if (images_ != nullptr) images_->give_up();
  }
  void go_on() { order_.may_end = false; }
  // Returns the answer. `commit_wait` and `frames` are those of the commands, and get the order's
  // own.
  [[nodiscard]] std::string conclude(const Place& place, const Outbox::Run& run,
                                     std::string_view replies, CommitWait* commit_wait,
                                     std::vector<Frame>* frames);

 private:
  // One that only reads may remove keys that have expired, which needs no decision.
  [[nodiscard]] bool writes() const {
    return order_.verb != LockOrder::Verb::kLock && order_.is_exclusive;
  }
  [[nodiscard]] bool take_part(const Place& place, const Outbox::Run& run);
  // The intents that it has committed.
  [[nodiscard]] std::vector<SharedIntent> end(const Place& place, const Outbox::Run& run,
                                              CommitWait* commit_wait);

  LockOrder order_;
  LockVerdict verdict_ = LockVerdict::kGone;
  bool is_admitted_ = false;
  std::shared_ptr<Participant> participant_;
  std::shared_ptr<BeforeImages> images_;  // The participant's, if the commands may write.
};

}  // namespace dyno
