// SPDX-License-Identifier: Apache-2.0
//
// Keeps writes from being applied twice for a library that sends requests again by itself. go-redis
// does so with a whole pipeline if its first reply is a refusal such as TRYAGAIN, and with all that
// is unanswered when it learns of a new master. In Redis, the other writes have then been refused
// too. On a ring, they may have run at other owners, or at the former master.
//
// Such a library takes *turns*: it sends a request or a pipeline, and reads all replies before the
// next.
#pragma once

#include <atomic>
#include <cstdint>
#include <string_view>

#include "protocol/byte_buffer.h"

namespace dyno {

// Of one connection.
class Resends {
 public:
  // In the middle of a turn: CLIENT SETINFO has named the library.
  void note_library(std::string_view name) {
    turn_ = name.starts_with("go-redis") ? Turn::kAnswering : Turn::kNone;
  }
  [[nodiscard]] bool is_on() const { return turn_ != Turn::kNone; }

  [[nodiscard]] bool is_between_turns() const { return turn_ == Turn::kOver || is_held(); }
  [[nodiscard]] bool is_held() const { return turn_ == Turn::kHeld; }
  // These three REQUIRE is_on().
  void hold_turn() { turn_ = Turn::kHeld; }
  void begin_turn() { turn_ = Turn::kRunning; }
  void end_turn() { turn_ = Turn::kOver; }

  // Before `out` is sent. If a turn's first reply is a refusal, and the others are not known to be,
  // it gets "ERR " in front. go-redis then reports it, and its HasErrorPrefix() still matches.
  void guard_first_reply(ByteBuffer* out, bool has_all_replies);

 private:
  enum class Turn : uint8_t { kNone, kOver, kHeld, kRunning, kAnswering };
  Turn turn_ = Turn::kNone;
};

// The time in which a master that is about to be replaced begins no turn, so that none is under way
// when its clients leave (src/server/sentinel.h). Thread-safe.
class SwitchHold {
 public:
  void begin(int64_t end_us) { end_us_.store(end_us); }
  [[nodiscard]] bool is_on() const { return end_us_.load(std::memory_order_relaxed) != 0; }
  // Call it regularly. True if the hold ends with this call.
  [[nodiscard]] bool end_if_due(int64_t now_us) {
    int64_t end_us = end_us_.load();
    return end_us != 0 && now_us >= end_us && end_us_.compare_exchange_strong(end_us, 0);
  }

 private:
  std::atomic<int64_t> end_us_{0};
};

}  // namespace dyno
