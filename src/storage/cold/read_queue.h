// SPDX-License-Identifier: Apache-2.0
//
// The order in which wanted values are read (spill.h). Most are of the oldest turn
// (ColdKeys::want()), so that a command which asks again is soon done. Every fourth goes by the
// time of its request, so that commands which ask again and again do not starve the others.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "src/storage/cold/value_store.h"

namespace dyno {

// Not thread-safe.
class ReadQueue {
 public:
  [[nodiscard]] bool empty() const { return by_request_.empty(); }
  [[nodiscard]] size_t size() const { return by_request_.size(); }

  // Later requests have larger numbers.
  void add(uint64_t request, uint64_t turn, ColdName name) {
    by_request_.try_emplace(by_request_.end(), request, Queued{turn, std::move(name)});
    by_turn_.emplace(turn, request);
  }
  // Another command wants the same value. No effect if that has been taken.
  void share(uint64_t request, uint64_t turn) {
    const auto found = by_request_.find(request);
    if (found == by_request_.end() || found->second.turn <= turn) return;
    by_turn_.erase({std::exchange(found->second.turn, turn), request});
    by_turn_.emplace(turn, request);
  }
  // REQUIRES: it is not empty.
  [[nodiscard]] ColdName take() {
    const bool goes_by_turn = ++taken_ % 4 != 0;
    const uint64_t request = goes_by_turn ? by_turn_.begin()->second : by_request_.begin()->first;
    Queued queued = std::move(by_request_.extract(request).mapped());
    by_turn_.erase({queued.turn, request});
    return std::move(queued.name);
  }

 private:
  struct Queued {
    uint64_t turn;
    ColdName name;
  };

  std::map<uint64_t, Queued> by_request_;
  std::set<std::pair<uint64_t, uint64_t>> by_turn_;  // With the request.
  uint64_t taken_ = 0;
};

}  // namespace dyno
