// SPDX-License-Identifier: Apache-2.0
//
// CLIENT PAUSE: which requests are held back, and until when. Meanwhile no key is removed for
// its deadline. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/execution/command.h"
#include "engine/execution/session.h"

namespace dyno {

class Keyspace;

class ClientPause {
 public:
  // `resume` lets the clients that were held back go on.
  ClientPause(const CommandTable& commands, Keyspace& keyspace, std::function<void()> resume)
      : commands_(commands), keyspace_(keyspace), resume_(std::move(resume)) {}

  // Holds back all commands, or only writes, until `end_ms`. Neither shortens a pause that is on
  // nor releases commands that it holds back.
  void begin(int64_t end_ms, bool all);
  void end();
  // Call regularly: ends a pause whose time is over. Returns whether one is on.
  [[nodiscard]] bool look();

  [[nodiscard]] bool is_on() const {
    const int64_t end_ms = end_ms_.load(std::memory_order_relaxed);
    return end_ms != 0 && unix_time_ms() < end_ms;
  }
  [[nodiscard]] bool holds_back(const Session& session, Args args) const {
    return is_on() && applies_to(session, args);
  }

 private:
  [[nodiscard]] bool applies_to(const Session& session, Args args) const;

  const CommandTable& commands_;
  Keyspace& keyspace_;
  const std::function<void()> resume_;
  std::atomic<int64_t> end_ms_{0};
  std::atomic<bool> holds_all_{false};
};

}  // namespace dyno
