// SPDX-License-Identifier: Apache-2.0
//
// Tells which page of a sorted set may have a member, for the pages that are only on disk: pages
// are in the order of scores, and a member's score is not known before it is read. It takes about
// nine bytes for each such member.
//
//   word := position:32 handle:32         the member's position in a table, and its page
//
// Words lie sorted in chunks, each under the least word that it may hold.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "engine/types/shared/page_directory.h"

namespace dyno {

// Not thread-safe.
class MemberIndex {
 public:
  // Adds the page that begins there, with the positions of its members. Returns its handle.
  [[nodiscard]] uint32_t add(const Boundary& begin, std::vector<uint32_t> positions);
  // REQUIRES: the same positions as for add().
  void erase(uint32_t handle, std::vector<uint32_t> positions);
  // Calls visit(where the page begins) for the members with positions from `first` up to, not
  // including, `end`.
  void for_each(uint32_t first, uint64_t end,
                const std::function<void(const Boundary&)>& visit) const;

 private:
  using Chunk = std::vector<uint64_t>;

  void insert(uint64_t word);
  void erase(uint64_t word);

  std::map<uint64_t, Chunk> chunks_{{0, {}}};
  std::vector<Boundary> begins_;  // By handle.
  std::vector<uint32_t> free_handles_;
};

}  // namespace dyno
