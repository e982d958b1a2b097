// SPDX-License-Identifier: Apache-2.0
//
// A follower's right to answer reads of its group from its own keys. While it lasts, the leader
// commits nothing that this member has not received, so a key is current unless its slot has a
// *mark*: an entry that is not merged yet, or a transaction that is not decided.
//
// Thread-safe. LeaseHolder writes it.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <span>

#include "protocol/token.h"

namespace dyno {

class ReadLease {
 public:
  // A key that expires so soon is read at the leader, whose clock decides.
  static constexpr int64_t kNearDeadlineMs = 1000;

  // Has the member ask for the lease, or keep it.
  void note_reader() {
    if (!has_reader_.load(std::memory_order_relaxed)) has_reader_.store(true);
  }
  [[nodiscard]] bool is_held() const { return until_us_.load() != kNone; }
  // Only a hint, without a look at the clock.
  [[nodiscard]] bool may_cover(std::span<const Token> tokens) const {
    return is_held() && has_merged(tokens);
  }
  // Their keys have all committed writes. Ask while their slots are locked, with a time that is not
  // before the request came.
  [[nodiscard]] bool covers(std::span<const Token> tokens, int64_t now_us) const {
    return now_us < until_us_.load() && has_merged(tokens);
  }
  // No deadline up to then may decide a reply. `own_ms` is this node's time.
  [[nodiscard]] int64_t horizon_ms(int64_t own_ms) const {
    return std::max(own_ms, leader_ms_.load()) + kNearDeadlineMs;
  }

 private:
  friend class LeaseHolder;

  static constexpr int64_t kNone = INT64_MIN;
  static constexpr uint64_t kUndecided = UINT64_MAX;
  using Place = uint16_t;
  static constexpr Place kOfAll = 4096;

  [[nodiscard]] static Place place_of(Token token) { return slot_of(token) % kOfAll; }
  [[nodiscard]] bool has_merged(std::span<const Token> tokens) const {
    const uint64_t applied = applied_.load();
    const auto is_merged = [&](Place place) { return marks_[place].load() <= applied; };
    return is_merged(kOfAll) && std::ranges::all_of(tokens, is_merged, place_of);
  }

  std::atomic<bool> has_reader_{false};
  std::atomic<int64_t> until_us_{kNone};
  std::atomic<int64_t> leader_ms_{0};
  std::atomic<uint64_t> applied_{0};
  std::array<std::atomic<uint64_t>, kOfAll + 1> marks_{};  // Indexes of entries.
};
using SharedReadLease = std::shared_ptr<ReadLease>;

}  // namespace dyno
