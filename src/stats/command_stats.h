// SPDX-License-Identifier: Apache-2.0
//
// What every command costs: calls, time, failures, and a histogram of latencies. Each thread keeps
// its own counts; INFO and LATENCY HISTOGRAM add them up.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <unordered_map>
#include <vector>

#include "engine/base/stats.h"
#include "engine/execution/command.h"

namespace dyno {

// Four buckets per power of two, from 2^0 to 2^40 ns: upper_ns() is at most a quarter above the
// true latency.
class LatencyHistogram {
 public:
  static constexpr int kSteps = 4;
  static constexpr int kBuckets = 40 * kSteps;

  void record(uint64_t ns) { counts_[bucket(ns)].add(); }
  void reset();
  [[nodiscard]] int64_t count(int bucket_index) const {
    return counts_[static_cast<size_t>(bucket_index)].get();
  }
  // The largest latency of a bucket, in ns.
  [[nodiscard]] static uint64_t upper_ns(int bucket_index);

 private:
  [[nodiscard]] static size_t bucket(uint64_t ns);
  std::array<Counter, kBuckets> counts_;
};

class CommandStats {
 public:
  explicit CommandStats(const CommandTable& commands);

  // What one command has cost so far.
  struct Sum {
    int64_t calls = 0;
    int64_t ns = 0;
    int64_t failed = 0;
    int64_t rejected = 0;
    std::vector<int64_t> histogram;  // By bucket; empty when not asked for.
  };

  // `ns` is ns(cycles).
  void done(const CommandSpec& spec, uint64_t cycles, uint64_t ns, bool failed,
            bool with_histogram);
  // For a command that done() was told of without a time: its reply is ready only now.
  void replied(const CommandSpec& spec, uint64_t cycles, bool has_failed_since,
               bool with_histogram);
  // Some replies of a leader have waited so long for its followers.
  void waited_for_commit(uint64_t cycles) { own().commit_waits.record(ns(cycles)); }
  // By bucket. reset() keeps these counts.
  [[nodiscard]] std::vector<int64_t> commit_waits() const;
  void rejected(const CommandSpec& spec);
  // A request has named no command, or has broken the protocol. reset() keeps this count.
  void unknown() { unknown_.fetch_add(1, std::memory_order_relaxed); }
  [[nodiscard]] int64_t unknown_count() const { return unknown_.load(std::memory_order_relaxed); }
  [[nodiscard]] Sum sum(const CommandSpec& spec, bool with_histogram) const;
  void reset();

  // The clock by which the executor times commands.
  [[nodiscard]] static uint64_t clock();
  // Converts cycles of the processor's clock, whose rate is measured at start, to nanoseconds.
  [[nodiscard]] uint64_t ns(uint64_t cycles) const {
    __extension__ using Wide = unsigned __int128;
    return static_cast<uint64_t>((Wide{cycles} * ns_per_cycle_) >> kFractionBits);
  }

  // The p-th percentile (0 to 100) of a summed histogram in microseconds, 0 when it is empty.
  [[nodiscard]] static double percentile_us(const std::vector<int64_t>& histogram, double p);

 private:
  struct Row {
    Row() = default;
    ~Row() { delete histogram.load(std::memory_order_relaxed); }
    Row(const Row&) = delete;
    Row& operator=(const Row&) = delete;

    void add_outcome(uint64_t its_cycles, uint64_t ns, bool has_failed, bool with_histogram);

    Counter calls;
    Counter cycles;
    Counter failed;
    Counter rejected;
    std::atomic<LatencyHistogram*> histogram{nullptr};
  };
  struct PerThread {
    explicit PerThread(size_t count) : rows(count) {}
    std::vector<Row> rows;
    LatencyHistogram commit_waits;
  };
  [[nodiscard]] PerThread& own();

  const CommandTable& commands_;
  // Fixed point: costs each command a multiplication and a shift, instead of conversions to and
  // from double.
  static constexpr int kFractionBits = 32;
  uint64_t ns_per_cycle_;
  std::atomic<int64_t> unknown_{0};
  mutable std::mutex mutex_;
  std::vector<std::unique_ptr<PerThread>> threads_;
};

}  // namespace dyno
