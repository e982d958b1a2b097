// SPDX-License-Identifier: Apache-2.0
//
// Where other threads ask the steward for changes of the members, and see how they go.
// Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <utility>

#include "ring/change/member_edit.h"
#include "ring/core/note.h"

namespace dyno {

class ChangeDesk {
 public:
  using Done = std::function<void(std::string refusal)>;

  // Returns the ticket for Steward::submit().
  [[nodiscard]] uint64_t open(Done done) {
    const std::lock_guard lock(mutex_);
    waiting_[++last_ticket_] = std::move(done);
    return last_ticket_;
  }
  void close(const EditEnded& ended) {
    std::unique_lock lock(mutex_);
    const auto waiter = waiting_.extract(ended.ticket);
    lock.unlock();
    if (!waiter.empty()) waiter.mapped()(ended.refusal);
  }

  void publish(MemberFacts facts, const ChangeSummary& summary) {
    const std::lock_guard lock(mutex_);
    facts_ = std::move(facts);
    summary_ = summary;
  }
  [[nodiscard]] MemberFacts facts() const {
    const std::lock_guard lock(mutex_);
    return facts_;
  }
  [[nodiscard]] ChangeSummary summary() const {
    const std::lock_guard lock(mutex_);
    return summary_;
  }

 private:
  mutable std::mutex mutex_;
  uint64_t last_ticket_ = 0;
  std::map<uint64_t, Done> waiting_;
  MemberFacts facts_;
  ChangeSummary summary_;
};

}  // namespace dyno
