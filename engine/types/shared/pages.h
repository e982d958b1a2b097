// SPDX-License-Identifier: Apache-2.0
//
// A large collection leaves memory page by page; it is then *paged*. Its table, tree or nodes hold
// only the elements that are in memory, and it points to its Pages, which know about the others.
// paging/pager.h moves the pages, and reach.h tells which of them a command needs.
//
//   elements   a b c d e f g h i j k l m n
//   pages      [ away  )[ copied )    [ away )        the rest has changed, and is in memory only
//
// The types' mutators report every change here. That ends the page in which it lies: its record is
// obsolete, and the pager will cut the stretch anew. A change of what is away is a broken
// invariant, with two exceptions that need no read. A member of a sorted set may get a score within
// a page that is away; it is a *stray* until the page comes back. And a list or a stream may lose
// whole pages.
//
// The items of a list are numbered, so that pushes and pops leave its pages as they are.
#pragma once

#include <cstddef>
#include <cstdint>
#include <mutex>
#include <string_view>
#include <vector>

#include "engine/types/shared/member_index.h"
#include "engine/types/shared/page_directory.h"
#include "engine/types/shared/rank_range.h"

namespace dyno {

// The numbers of records that no page needs any longer. Thread-safe.
class ObsoletePages {
 public:
  void add(uint64_t number);
  [[nodiscard]] std::vector<uint64_t> take();

 private:
  std::mutex mutex_;
  std::vector<uint64_t> numbers_;  // Guarded by mutex_.
};

// Guarded by the lock of the key's slot.
class Pages {
 public:
  using Span = PageDirectory::Span;

  explicit Pages(ObsoletePages& obsolete) : obsolete_(obsolete) {}

  [[nodiscard]] PageDirectory& directory() { return directory_; }
  [[nodiscard]] MemberIndex& members() { return members_; }
  // Elements that are only on disk.
  [[nodiscard]] uint64_t away() const { return directory_.away(); }
  // Where the next page that is away begins; behind everything if there is none. REQUIRES: the
  // boundary is not within one.
  [[nodiscard]] Boundary next_away(const Boundary& from) const;
  // Ends these pages. REQUIRES: none is away.
  void dissolve(Span span);

  // --- Hashes and sets ---

  [[nodiscard]] static Boundary of_element(std::string_view name);
  // The element is written or removed.
  void change(std::string_view name) { dissolve(directory_.holding(of_element(name))); }

  // --- Lists. Indexes are those of the whole list, which has `size` items before the change. ---

  [[nodiscard]] Boundary of_item(uint64_t index) const { return {head_ + index}; }
  [[nodiscard]] Span span_of(RankRange items) const {
    return directory_.overlapping(of_item(items.first), of_item(items.first + items.count));
  }
  // The index of the first among the items in memory. REQUIRES: none of them is away.
  [[nodiscard]] uint64_t locate(RankRange items) const;
  // These items are about to be inserted. Returns where, among those in memory.
  uint64_t open(RankRange items, uint64_t size);
  // These items are about to be removed. Returns those among them that are in memory. REQUIRES: no
  // page that is away loses only some of its items.
  [[nodiscard]] RankRange close(RankRange items, uint64_t size);

  // --- Streams ---

  // All entries before the boundary are removed. REQUIRES: it divides no page that is away.
  void erase_before(const Boundary& boundary);

  uint64_t id = 0;  // No other paged value of the process ever has it.

 private:
  void drop(Span span);
  // Items are inserted at `boundary`, or removed there if `change` is negative: renumbers those on
  // one side.
  void renumber(const Boundary& boundary, int64_t change, bool is_near_head);

  ObsoletePages& obsolete_;
  PageDirectory directory_;
  MemberIndex members_;
  uint64_t head_ = uint64_t{1} << 62;  // The number of a list's first item.
};

}  // namespace dyno
