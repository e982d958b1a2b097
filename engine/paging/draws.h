// SPDX-License-Identifier: Apache-2.0
//
// The random elements that SPOP and its kin take from a paged hash, set or sorted set. They are
// drawn before the command runs, so that only their pages are read, and kept from one attempt to
// the next (session.h): a command that drew anew would wait for other pages each time, and
// favour what is in memory. So would a script, which therefore gets the same elements again.
//
// A draw falls on an element in memory, or on a page that is away, each by its share of all
// elements. Of a page, any element is taken once it has come back. What others have removed by then
// is drawn again, and so are repetitions if they are not allowed.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "engine/execution/context.h"
#include "engine/paging/reach.h"

namespace dyno {

// Those of one command, transaction or script. The slot of the value is locked in all calls.
class Draws {
 public:
  struct Wanted {
    uint64_t count = 0;
    bool allows_repeats = false;
    bool operator==(const Wanted&) const = default;
  };

  // Adds the pages of so many elements; when none of them is missing, take() has the elements.
  // REQUIRES: the value has at least as many, and is no list.
  static void add(Context& context, Wanted wanted, Reach* reach);
  // The names of elements that are in memory, in random order. REQUIRES: the key is paged, and the
  // gate has just let the command pass.
  [[nodiscard]] static std::vector<std::string> take(const Key& key);

 private:
  // So many are kept for a transaction or script. Its further commands read under its locks.
  static constexpr uint64_t kKeptMax = 100'000;
  // When a script has taken so many bytes, in all its attempts, no more is kept for the next one.
  static constexpr uint64_t kTakenBytesMax = uint64_t{4} << 20;

  // The draws of one command.
  struct Lot {
    Wanted wanted;
    uint64_t drawn_from = 0;  // The size of the value.
    std::vector<std::string> names;
    std::vector<std::pair<Boundary, Boundary>> stretches;  // Where pages were when they were drawn.
    bool is_settled = false;                               // Nothing was drawn since settle().
  };

  static void draw(Context& context, const Reach& reach, Lot* lot);
  // Turns the stretches into names, drops those that may not be answered, and shuffles the rest.
  // REQUIRES: none of their pages is away.
  static void settle(Context& context, Entry* paged, Lot* lot);

  // By the id of the value, and the ordinal of the command.
  std::map<std::pair<uint64_t, uint32_t>, Lot> lots_;
  uint64_t kept_ = 0;  // The sum of what they want.
  uint64_t taken_bytes_ = 0;
};

}  // namespace dyno
