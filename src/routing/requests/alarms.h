// SPDX-License-Identifier: Apache-2.0
//
// Calls that a thread has put off until some time on the monotonic clock.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <utility>

#include "ring/core/machine.h"

namespace dyno {

// Not thread-safe.
class Alarms {
 public:
  struct Id {
    int64_t at_us = 0;
    uint64_t number = 0;

    auto operator<=>(const Id&) const = default;
  };

  // One for kNever stays until it is cancelled.
  Id set(int64_t at_us, std::function<void()> call) {
    return calls_.emplace(Id{at_us, ++count_}, std::move(call)).first->first;
  }
  // False if its call has been made.
  [[nodiscard]] bool cancel(Id id) { return calls_.erase(id) != 0; }
  [[nodiscard]] int64_t next_us() const {
    return calls_.empty() ? kNever : calls_.begin()->first.at_us;
  }
  // The calls may set and cancel alarms.
  void call_due(int64_t now_us) {
    while (next_us() <= now_us) calls_.extract(calls_.begin()).mapped()();
  }

 private:
  std::map<Id, std::function<void()>> calls_;
  uint64_t count_ = 0;
};

}  // namespace dyno
