// SPDX-License-Identifier: Apache-2.0
//
// The lists that transactions read and append to, and what their clients saw, for
// serializability.h to judge in the end. The ledger lacks these keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "ring/core/request.h"
#include "tests/simulator/random.h"
#include "tests/simulator/serializability.h"

namespace dyno::simulator {

class World;

// Of a reply to LRANGE.
[[nodiscard]] std::vector<size_t> numbers_in(std::string_view reply);
// A key of the list's owner.
[[nodiscard]] inline std::string counter_of(const std::string& list) {
  return list + "n";
}

class ListHistory {
 public:
  struct Access {
    RequestKey key;
    bool reads = false;
    bool appends = false;
  };

  // `has_counters`: each append also increments the list's counter, which must end as its length.
  ListHistory(World& world, int64_t list_count, bool has_counters)
      : world_(world), list_count_(list_count), has_counters_(has_counters) {}

  // Up to `count` of them, for different lists.
  [[nodiscard]] std::vector<Access> draw(Random& random, int64_t count, bool only_reads);
  // Returns the number of a transaction that begins now.
  size_t begin(const std::vector<Access>& accesses);
  // `error` is its reply if it has failed, and else empty.
  void end(size_t number, std::string_view error);
  [[nodiscard]] ListTransaction& operator[](size_t number) { return history_[number]; }
  [[nodiscard]] size_t size() const { return history_.size(); }

  // Then nothing is promised.
  void note_lack_of_logs() { has_lacked_logs_ = true; }
  [[nodiscard]] bool has_lacked_logs() const { return has_lacked_logs_; }
  // Counts an exemption if it is true: call it only if a check would fail otherwise.
  [[nodiscard]] bool excuses(const std::string& list);
  // Empty once all racks have the same lists.
  [[nodiscard]] std::string difference() const;
  void check_end();

 private:
  World& world_;
  const int64_t list_count_;
  const bool has_counters_;
  std::vector<ListTransaction> history_;
  Lists lists_;  // The keys so far; filled in the end.
  std::map<std::string, int64_t> first_used_us_;
  bool has_lacked_logs_ = false;
};

}  // namespace dyno::simulator
