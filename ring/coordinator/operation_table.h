// SPDX-License-Identifier: Apache-2.0
//
// The operations of a lane: finds them by id, counts their bytes, and keeps their timers. The other
// parts remember operations by id, since any may end at any time.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ring/coordinator/operation.h"
#include "ring/coordinator/options.h"
#include "ring/core/pool.h"
#include "ring/core/timer_queue.h"

namespace dyno {

class OperationTable {
 public:
  explicit OperationTable(const CoordinatorOptions& options) : options_(options) {}

  // Sets timers for its deadline and, if it may run twice, for asking further nodes.
  Operation& add(Now now, Request request, Requester requester);
  void erase(Operation& op);
  // Null if it has ended.
  [[nodiscard]] Operation* find(uint64_t id) { return pool_.find(id); }
  [[nodiscard]] const Operation* find(uint64_t id) const { return pool_.find(id); }
  [[nodiscard]] bool contains(uint64_t id) const { return pool_.contains(id); }
  [[nodiscard]] std::vector<uint64_t> ids() const;
  [[nodiscard]] std::vector<uint64_t> ids_without_deadline() const;
  [[nodiscard]] size_t size() const { return pool_.size(); }

  void charge(Operation& op, size_t bytes) {
    op.bytes += bytes;
    bytes_ += bytes;
  }
  // A reply that outlasts its operation counts like one, until it is given.
  void note_reply_held(size_t bytes);
  void note_reply_given(size_t bytes);
  [[nodiscard]] size_t unanswered() const { return pool_.size() + held_replies_; }
  [[nodiscard]] size_t bytes() const { return bytes_; }
  [[nodiscard]] bool is_full() const {
    return unanswered() >= options_.requests_max || bytes_ > options_.request_bytes_max;
  }

  // Marks the request as withdrawn. Null if it has ended, is not withdrawable, or was marked.
  [[nodiscard]] Operation* withdraw(Requester requester);
  // The same for any one of the requests that came on the link.
  [[nodiscard]] Operation* withdraw_one_of(LinkId link);

  void set_deadline(Operation& op, int64_t at_us);
  // A timer does not say what it is for: the operation's times do.
  void wake_at(const Operation& op, int64_t at_us) { wakes_.add(at_us, op.id); }
  void hedge_later(Now now, Operation& op);
  [[nodiscard]] int64_t hedge_time_us(Now now, const Operation& op) const;
  [[nodiscard]] int64_t answer_max_us() const { return options_.age.answer_max_us; }
  // An answer is as old as the first question of its comparison. So whatever the timeout is,
  // further questions must be asked early enough for their answers to count.
  [[nodiscard]] int64_t patience_max_us() const { return answer_max_us() / 2; }
  [[nodiscard]] int64_t next_timer_us() const {
    return std::min(deadlines_.next_us(), wakes_.next_us());
  }
  // Removes the earliest timer. Null if its operation has ended. REQUIRES: there is one.
  [[nodiscard]] Operation* take_timer();

  [[nodiscard]] std::string describe() const;

 private:
  const CoordinatorOptions options_;
  Pool<Operation> pool_;
  std::map<Requester, uint64_t> withdrawable_;
  size_t held_replies_ = 0;
  size_t bytes_ = 0;
  TimerQueue deadlines_;
  TimerQueue wakes_;
};

}  // namespace dyno
