// SPDX-License-Identifier: Apache-2.0
//
// What HOTKEYS measures between its START and its STOP: the time and the bytes of the commands that
// run on this node, for each key. A command's share is divided among its keys. Thread-safe.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "engine/execution/command.h"
#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/name_hash.h"

namespace dyno {

class KeyLoads {
 public:
  // Names that differ only behind so many bytes count as one.
  static constexpr size_t kNameBytesMax = 1024;

  struct Order {
    bool by_time = false;
    bool by_bytes = false;
    int64_t count = 10;
    int64_t seconds = 0;           // 0: until it is stopped.
    int64_t sample = 1;            // One command in so many counts for its keys.
    std::vector<SlotIndex> slots;  // Ascending; empty: all.
  };
  struct Load {
    int64_t ns = 0;
    int64_t bytes = 0;
  };
  using Ranking = std::vector<std::pair<std::string, int64_t>>;  // The hottest first.
  struct Report {
    Order order;
    bool is_active = false;
    int64_t start_ms = 0;  // Unix time.
    int64_t duration_ms = 0;
    int64_t user_cpu_ms = 0;  // Of the process, as is the next.
    int64_t system_cpu_ms = 0;
    Load of_all;
    Load of_slots;
    Load of_sample;
    Ranking by_ns;
    Ranking by_bytes;
  };
  struct Run {
    int64_t ns;
    size_t reply_bytes;
    bool is_inner;  // Part of a transaction or script.
  };

  explicit KeyLoads(const Keyspace& keyspace) : keyspace_(keyspace) {}

  // All that a command costs while nothing is measured.
  [[nodiscard]] bool is_on() const { return is_on_.load(std::memory_order_relaxed); }
  void note(const CommandSpec& spec, Args args, Run run);

  // These two return false, and do nothing, while it measures.
  [[nodiscard]] bool start(Order order);
  [[nodiscard]] bool reset();
  // False unless it was measuring.
  [[nodiscard]] bool stop();
  // Nothing if it has not been started since the last reset.
  [[nodiscard]] std::optional<Report> report();

 private:
  // Sums by name. When there are too many, the lower half is forgotten.
  class Tally {
   public:
    void add(std::string_view name, int64_t amount);
    [[nodiscard]] Ranking top(int64_t count) const;

   private:
    std::unordered_map<std::string, int64_t, NameHash> sums_;
  };

  // Ends the measurement if its time is up. Returns whether it goes on. mutex_ is held.
  bool goes_on();
  void look_at_clocks();

  const Keyspace& keyspace_;
  std::atomic<bool> is_on_{false};
  std::mutex mutex_;              // Guards what follows.
  std::optional<Report> report_;  // Without the rankings.
  Tally ns_;
  Tally bytes_;
  int64_t start_us_ = 0;  // Monotonic.
  std::pair<int64_t, int64_t> start_cpu_ms_;
  uint64_t random_ = 0;
};

}  // namespace dyno
