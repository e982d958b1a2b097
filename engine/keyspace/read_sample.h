// SPDX-License-Identifier: Apache-2.0
//
// A sample of the keys that a thread's commands have read. Any replica may evict a key for all, and
// sees only the reads of its own clients: so nodes of a ring tell each other of these samples.
//
// A read counts if it changes the key's access clock, which for LRU is once a second. Of more reads
// than there is room for, all are equally likely to be kept (Vitter's algorithm R). Each thread has
// its own sample, which has no room until that thread calls renew().
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/database.h"

namespace dyno {

class Keyspace;
struct Limits;

class ReadSample {
 public:
  // Longer names are left out.
  static constexpr size_t kNameBytesMax = 512;

  struct Read {
    DatabaseIndex db = 0;
    uint8_t counter = 0;  // Of LFU; 0 with other policies.
    std::string name;
  };

  [[nodiscard]] static bool is_on() { return room != 0; }
  // REQUIRES: is_on().
  static void add(int db, std::string_view name, uint32_t counter);
  // Returns the sample, and begins another of at most so many reads.
  [[nodiscard]] static std::vector<Read> renew(size_t reads_max);

  // Notes in a key's clock that another node has read it, unless its slot is busy. No slot is
  // locked.
  static void apply(Keyspace& keyspace, const Limits& limits, int db, std::string_view name,
                    uint32_t counter, int64_t now_ms);

 private:
  static constinit inline thread_local size_t room = 0;
};

}  // namespace dyno
