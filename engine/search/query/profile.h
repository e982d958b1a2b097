// SPDX-License-Identifier: Apache-2.0
//
// Where one node has spent the time of a search, for FT.PROFILE.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace dyno::search {

struct Profile {
  // A clause of the query. Its time includes that of its children.
  struct Step {
    uint8_t depth = 0;
    std::string type;
    std::string term;
    uint64_t estimate = 0;
    uint64_t reads = 0;  // Documents that it has listed or tested.
    int64_t taken_ns = 0;

    void visit(auto& codec) { codec(depth, type, term, estimate, reads, taken_ns); }
  };

  std::vector<Step> steps;  // Each is followed by its children.
  int64_t taken_ns = 0;
  int64_t finding_ns = 0;
  int64_t loading_ns = 0;
  uint64_t found = 0;
  uint64_t loaded = 0;

  void visit(auto& codec) { codec(steps, taken_ns, finding_ns, loading_ns, found, loaded); }
};

class Stopwatch {
 public:
  [[nodiscard]] int64_t taken_ns() const {
    return std::chrono::nanoseconds(std::chrono::steady_clock::now() - began_).count();
  }

 private:
  std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
};

}  // namespace dyno::search
