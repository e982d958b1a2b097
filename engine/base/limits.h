// SPDX-License-Identifier: Apache-2.0
//
// Numbers that an operator may change while the engine runs. The configuration table owns their
// names, ranges and documentation; every thread reads them relaxed, without locks.
#pragma once

#include <atomic>
#include <bit>
#include <cstdint>

namespace dyno {

// In the order of CONFIG SET's error text, which the configuration table relies on.
enum class EvictionPolicy : uint8_t {
  kVolatileLru,
  kVolatileLfu,
  kVolatileRandom,
  kVolatileTtl,
  kVolatileLrm,
  kAllKeysLru,
  kAllKeysLfu,
  kAllKeysRandom,
  kAllKeysLrm,
  kNoEviction,
};
// The policy takes only keys with a deadline.
[[nodiscard]] constexpr bool is_volatile(EvictionPolicy policy) {
  return policy == EvictionPolicy::kVolatileLru || policy == EvictionPolicy::kVolatileLfu ||
         policy == EvictionPolicy::kVolatileRandom || policy == EvictionPolicy::kVolatileTtl ||
         policy == EvictionPolicy::kVolatileLrm;
}

// A number that is read on hot paths and changed rarely.
class Setting {
 public:
  Setting(int64_t value) : value_(value) {}  // NOLINT: reads as the default it is.
  operator int64_t() const { return value_.load(std::memory_order_relaxed); }
  void operator=(int64_t value) { value_.store(value, std::memory_order_relaxed); }

 private:
  std::atomic<int64_t> value_;
};

// Of what Redis has as modules.
struct ModuleLimits {
  Setting search_timeout_ms = 10'000;  // 0: as long as is allowed.
  Setting search_dialect = 1;
  Setting search_scorer = 0;  // A search::Scoring.
  Setting search_tanh_factor = 4;
  Setting search_prefix_letters = 1;
  Setting search_expansions = 100'000;
  // For these two, -1 is as many as are allowed.
  Setting search_rows = 1'000'000;
  Setting search_aggregate_rows = -1;
  Setting search_cursor_idle_ms = 300'000;
  Setting search_cursors = 1024;

  // Of a Bloom filter whose command names no others.
  Setting bloom_error_bits = std::bit_cast<int64_t>(0.01);  // Those of a double.
  Setting bloom_capacity = 100;
  Setting bloom_expansion = 2;

  // Of a time series whose command names no others.
  Setting series_retention_ms = 0;
  Setting series_chunk_bytes = 4096;
  Setting series_duplicate_policy = 0;  // A timeseries::Policy.
  Setting series_is_uncompressed = 0;
  Setting series_ignore_ms = 0;
  Setting series_ignore_bits = 0;  // Those of a double.

  // The same for a cuckoo filter.
  Setting cuckoo_capacity = 1024;
  Setting cuckoo_bucket_size = 2;
  Setting cuckoo_iterations = 20;
  Setting cuckoo_expansion = 1;
  Setting cuckoo_layers = 32;  // A filter with so many takes no more items.
};

struct Limits {
  // Largest collections that stay packed: elements, and bytes of one element.
  Setting hash_packed_entries = 128;
  Setting hash_packed_value_bytes = 64;
  Setting set_integers_entries = 512;
  Setting set_packed_entries = 128;
  Setting set_packed_value_bytes = 64;
  Setting zset_packed_entries = 128;
  Setting zset_packed_value_bytes = 64;
  // Positive: elements of a list's node; negative: -1 to -5 for 4, 8, 16, 32, 64 KiB.
  Setting list_packed_size = -2;
  Setting hyperloglog_sparse_bytes = 3000;
  Setting makes_sparse_bitmaps = 0;  // 1: commands that write bits make them in place of strings.

  // Databases that clients may name.
  Setting databases = 16;

  // Largest string, in bytes.
  Setting bulk_bytes_max = 512 * 1024 * 1024;

  // Memory of the data set, in bytes; 0 is no limit.
  Setting maxmemory_bytes = 0;
  Setting machine_bytes = 0;  // The machine's: the bound where maxmemory is not set. 0: none.
  [[nodiscard]] int64_t memory_bytes() const {
    const int64_t maxmemory = maxmemory_bytes;
    return maxmemory != 0 ? maxmemory : static_cast<int64_t>(machine_bytes);
  }
  Setting has_names_on_disk = 0;  // 1: see has_overlong_name() in executor.h.
  Setting maxmemory_policy = static_cast<int64_t>(EvictionPolicy::kNoEviction);
  Setting maxmemory_samples = 5;
  Setting lfu_log_factor = 10;
  Setting lfu_decay_minutes = 1;

  // How long a script may run before it writes, in milliseconds; 0: forever.
  Setting script_ms_max = 0;
  // After how many milliseconds those who wait for a script get -BUSY; 0: never.
  Setting script_busy_ms = 5000;

  // Effort spent on finding expired keys: 1 to 10.
  Setting active_expire_effort = 1;

  // Slow log: microseconds from which a command is logged (-1: none), and the entries kept.
  Setting slowlog_slower_us = 10000;
  Setting slowlog_entries = 128;
  // The same for the logs of large requests and replies, by bytes.
  Setting large_request_bytes = 1 << 20;
  Setting large_request_entries = 128;
  Setting large_reply_bytes = 1 << 20;
  Setting large_reply_entries = 128;
  Setting latency_threshold_ms = 0;

  ModuleLimits modules;

  [[nodiscard]] EvictionPolicy policy() const {
    return static_cast<EvictionPolicy>(static_cast<int64_t>(maxmemory_policy));
  }
  [[nodiscard]] bool policy_is_lfu() const {
    return policy() == EvictionPolicy::kAllKeysLfu || policy() == EvictionPolicy::kVolatileLfu;
  }
  // Least recently modified: only changes count as uses of a key.
  [[nodiscard]] bool policy_is_lrm() const {
    return policy() == EvictionPolicy::kAllKeysLrm || policy() == EvictionPolicy::kVolatileLrm;
  }
};

}  // namespace dyno
