// SPDX-License-Identifier: Apache-2.0
//
// The pages of one collection (pages.h), in the order of its elements, with counts of the elements
// that are only on disk.
//
// Always true: pages do not overlap, and no run is empty. Pages lie in runs, so that a change moves
// few of them; each run and each page knows how many elements are away before it.
#pragma once

#include <algorithm>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace dyno {

// A place in the order of a collection's elements. An element is at {order, its name}, where the
// order is its position in a table or its score; an item of a list has a number, and no name.
struct Boundary {
  uint64_t order = 0;
  std::string text = {};

  // Behind all elements.
  [[nodiscard]] static Boundary last() { return {UINT64_MAX}; }
  friend auto operator<=>(const Boundary&, const Boundary&) = default;
};

// A stretch of a collection that has a record on disk, or is getting one.
struct Page {
  enum class State : uint8_t {
    kLeaving,  // In memory; its record is being written.
    kCopied,   // In memory, and the same on disk.
    kAway,     // On disk only.
  };

  Boundary begin;
  Boundary end;              // Not included.
  uint64_t number = 0;       // Of its record; no other page of the process ever has it.
  uint64_t first_order = 0;  // Of its first element.
  int64_t used_us = 0;       // When a command last needed it; monotonic.
  uint64_t bytes = 0;        // Of its record.
  uint32_t count = 0;        // Its elements.
  uint32_t handle = 0;       // In the index of a sorted set's members, while it is away.
  bool is_used = false;      // Since the pager last passed it.

  [[nodiscard]] State state() const { return state_; }
  [[nodiscard]] bool is_away() const { return state_ == State::kAway; }
  [[nodiscard]] uint64_t away_bytes() const { return is_away() ? bytes : 0; }

 private:
  friend class PageDirectory;
  State state_ = State::kLeaving;
  uint32_t away_before_ = 0;  // Within its run.
};

// Not thread-safe. Insertions and erasures invalidate places.
class PageDirectory {
 public:
  struct Place {
    size_t run = 0;
    size_t index = 0;
    friend bool operator==(const Place&, const Place&) = default;
  };
  // The pages from `begin` up to, not including, `end`.
  struct Span {
    Place begin;
    Place end;
  };

  [[nodiscard]] bool empty() const { return runs_.empty(); }
  [[nodiscard]] Place end() const { return {runs_.size(), 0}; }
  [[nodiscard]] Span all() const { return {{}, end()}; }
  [[nodiscard]] Page& operator[](Place place) { return runs_[place.run].pages[place.index]; }
  [[nodiscard]] const Page& operator[](Place place) const {
    return runs_[place.run].pages[place.index];
  }
  [[nodiscard]] Place next(Place place) const {
    const bool is_last = place.index + 1 == runs_[place.run].pages.size();
    return is_last ? Place{place.run + 1, 0} : Place{place.run, place.index + 1};
  }
  // REQUIRES: it is not the first.
  [[nodiscard]] Place previous(Place place) const {
    if (place.index != 0) return {place.run, place.index - 1};
    return {place.run - 1, runs_[place.run - 1].pages.size() - 1};
  }
  template <class Visit>
  void for_each(Span span, Visit&& visit) {
    for (Place at = span.begin; at != span.end; at = next(at)) visit((*this)[at]);
  }

  // The first page for which is_before(page, elements that are away before it) is false. REQUIRES:
  // it is false for all later ones, too.
  template <class IsBefore>
  [[nodiscard]] Place find(IsBefore&& is_before) const;
  // The page that holds `boundary`, or else the next one.
  [[nodiscard]] Place at_or_after(const Boundary& boundary) const;
  // The page that holds `boundary`, or none.
  [[nodiscard]] Span holding(const Boundary& boundary) const;
  // The pages that begin before `end` and end after `begin`. If the two are equal, that is the page
  // which they divide, or none. REQUIRES: begin <= end.
  [[nodiscard]] Span overlapping(const Boundary& begin, const Boundary& end) const;

  // The first page from this one on that is away.
  [[nodiscard]] Place next_away(Place from) const;

  // Elements that are only on disk.
  [[nodiscard]] uint64_t away() const { return away_; }
  // The size of their records.
  [[nodiscard]] uint64_t away_bytes() const { return away_bytes_; }
  [[nodiscard]] uint64_t away_before(Place place) const;
  [[nodiscard]] uint64_t away_in(Span span) const {
    return away_before(span.end) - away_before(span.begin);
  }

  // REQUIRES: it overlaps no other page.
  void insert(Page page);
  void erase(Span span);
  void set_state(Place place, Page::State state);

 private:
  struct Run {
    std::vector<Page> pages;
    uint64_t away_before = 0;
    uint64_t away = 0;
  };

  static void count_pages(Run& run);
  void count_runs(size_t first);

  std::vector<Run> runs_;
  uint64_t away_ = 0;
  uint64_t away_bytes_ = 0;
};

template <class IsBefore>
PageDirectory::Place PageDirectory::find(IsBefore&& is_before) const {
  const auto run = std::partition_point(runs_.begin(), runs_.end(), [&](const Run& each) {
    return is_before(each.pages.back(), each.away_before + each.pages.back().away_before_);
  });
  if (run == runs_.end()) return end();
  const auto page = std::partition_point(
      run->pages.begin(), run->pages.end(),
      [&](const Page& each) { return is_before(each, run->away_before + each.away_before_); });
  return {static_cast<size_t>(run - runs_.begin()), static_cast<size_t>(page - run->pages.begin())};
}

}  // namespace dyno
