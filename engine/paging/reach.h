// SPDX-License-Identifier: Apache-2.0
//
// The pages of a paged collection (pages.h) that a command or a merge needs in memory.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "engine/keyspace/entry.h"
#include "engine/types/paging_ops.h"
#include "engine/types/shared/pages.h"

namespace dyno {

[[nodiscard]] bool can_be_paged(const Entry* entry);
// REQUIRES: its type has parts, and it can be paged.
[[nodiscard]] const PagingOps& paging_of(const Entry* entry);
// Where a large collection points to its pages; the pointer is null unless it is paged.
[[nodiscard]] Pages*& pages_of(const Entry* large);
// For a collection that is in memory or paged: its elements that are only on disk, and all.
[[nodiscard]] uint64_t elements_away(const Entry* collection);
[[nodiscard]] uint64_t element_count(const Entry* collection);

// Valid while the key's slot stays locked, and until its value or its pages change.
class Reach {
 public:
  explicit Reach(Entry* paged) : entry_(paged), pages_(*pages_of(paged)) {}

  [[nodiscard]] Entry* entry() const { return entry_; }
  // All elements, in memory or not.
  [[nodiscard]] uint64_t size() const { return element_count(entry_); }

  // Everything. The value then stops being paged, so that any code may use it.
  void add_all() { is_all_ = true; }
  // A field, a member or a part, which need not exist.
  void add_element(std::string_view name);
  // Those with positions from `first` up to, not including, `end`.
  void add_positions(uint32_t first, uint64_t end);
  // Those from one boundary up to, not including, another.
  void add_stretch(const Boundary& begin, const Boundary& end) {
    add(pages_.directory().overlapping(begin, end));
  }
  // Existing elements of a list or a sorted set.
  void add_ranks(RankRange ranks);
  // The page that holds the boundary, or else the next, and a few that follow it.
  void add_pages(const Boundary& from);
  // The first or last elements of a list or a sorted set, which are about to be removed. If they
  // have to be read, so are the next ones.
  void add_end(bool is_first, uint64_t count);
  // The page that a boundary divides, if there is one.
  void add_cut(const Boundary& boundary);
  // The same for the place before an item of a list.
  void add_cut(uint64_t index) { add_cut(pages_.of_item(index)); }
  // The value may get more elements.
  void note_growth() { grows_ = true; }
  // What is needed depends on another key of the command, which has to be read first.
  void note_undecided() { is_undecided_ = true; }

  [[nodiscard]] bool is_all() const { return is_all_; }
  [[nodiscard]] bool grows() const { return grows_; }
  [[nodiscard]] bool is_undecided() const { return is_undecided_; }
  // How many elements have to be read first, at most.
  [[nodiscard]] uint64_t missing() const;
  // The size of their records, at most.
  [[nodiscard]] uint64_t missing_bytes() const;
  // The pages; they may repeat. REQUIRES: !is_all().
  [[nodiscard]] const std::vector<Pages::Span>& spans() const { return spans_; }

 private:
  void add(Pages::Span span);
  void add_members(uint32_t first, uint64_t end);

  Entry* entry_;
  Pages& pages_;
  std::vector<Pages::Span> spans_;
  uint64_t missing_ = 0;
  bool is_all_ = false;
  bool grows_ = false;
  bool is_undecided_ = false;
};

}  // namespace dyno
