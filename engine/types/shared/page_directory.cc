// SPDX-License-Identifier: Apache-2.0
#include "engine/types/shared/page_directory.h"

#include <iterator>
#include <utility>

#include "protocol/check.h"

namespace dyno {
namespace {

constexpr size_t kRunPagesMax = 128;
// Runs grow in small steps, since the directory is what a collection on disk costs in memory.
constexpr size_t kRunStep = 8;

}  // namespace

PageDirectory::Place PageDirectory::at_or_after(const Boundary& boundary) const {
  return find([&](const Page& page, uint64_t) { return page.end <= boundary; });
}

PageDirectory::Span PageDirectory::holding(const Boundary& boundary) const {
  const Place place = at_or_after(boundary);
  const bool holds = place != end() && (*this)[place].begin <= boundary;
  return {place, holds ? next(place) : place};
}

PageDirectory::Span PageDirectory::overlapping(const Boundary& begin, const Boundary& end) const {
  return {at_or_after(begin), find([&](const Page& page, uint64_t) { return page.begin < end; })};
}

PageDirectory::Place PageDirectory::next_away(Place from) const {
  const uint64_t before = away_before(from);
  return find([&](const Page& page, uint64_t away) {
    return away < before || (away == before && !page.is_away());
  });
}

uint64_t PageDirectory::away_before(Place place) const {
  if (place == end()) return away_;
  const Run& run = runs_[place.run];
  return run.away_before + run.pages[place.index].away_before_;
}

void PageDirectory::insert(Page page) {
  Place place = at_or_after(page.begin);
  DYNO_CHECK(page.begin < page.end && (place == end() || page.end <= (*this)[place].begin));
  away_bytes_ += page.away_bytes();
  if (runs_.empty()) {
    runs_.emplace_back();
  } else if (place == end()) {
    place = {runs_.size() - 1, runs_.back().pages.size()};
  }
  std::vector<Page>& pages = runs_[place.run].pages;
  if (pages.size() == pages.capacity()) pages.reserve(pages.size() + kRunStep);
  pages.insert(pages.begin() + static_cast<ptrdiff_t>(place.index), std::move(page));
  if (pages.size() == kRunPagesMax) {
    Run half;
    const auto middle = pages.begin() + kRunPagesMax / 2;
    half.pages.assign(std::make_move_iterator(middle), std::make_move_iterator(pages.end()));
    pages.erase(middle, pages.end());
    pages.shrink_to_fit();
    count_pages(half);
    runs_.insert(runs_.begin() + static_cast<ptrdiff_t>(place.run) + 1, std::move(half));
  }
  count_pages(runs_[place.run]);
  count_runs(place.run);
}

void PageDirectory::erase(Span span) {
  if (span.begin == span.end) return;
  for_each(span, [this](const Page& page) { away_bytes_ -= page.away_bytes(); });
  const size_t past = span.end.run + (span.end.index == 0 ? 0 : 1);
  for (size_t i = span.begin.run; i < past; ++i) {
    std::vector<Page>& pages = runs_[i].pages;
    const size_t from = i == span.begin.run ? span.begin.index : 0;
    const size_t to = i == span.end.run ? span.end.index : pages.size();
    pages.erase(pages.begin() + static_cast<ptrdiff_t>(from),
                pages.begin() + static_cast<ptrdiff_t>(to));
    count_pages(runs_[i]);
  }
  const auto last = runs_.begin() + static_cast<ptrdiff_t>(past);
  runs_.erase(std::remove_if(runs_.begin() + static_cast<ptrdiff_t>(span.begin.run), last,
                             [](const Run& run) { return run.pages.empty(); }),
              last);
  count_runs(span.begin.run);
}

void PageDirectory::set_state(Place place, Page::State state) {
  Page& page = (*this)[place];
  away_bytes_ -= page.away_bytes();
  page.state_ = state;
  away_bytes_ += page.away_bytes();
  count_pages(runs_[place.run]);
  count_runs(place.run);
}

void PageDirectory::count_pages(Run& run) {
  uint32_t away = 0;
  for (Page& page : run.pages) {
    page.away_before_ = away;
    if (page.is_away()) away += page.count;
  }
  run.away = away;
}

void PageDirectory::count_runs(size_t first) {
  away_ = first == 0 ? 0 : runs_[first - 1].away_before + runs_[first - 1].away;
  for (size_t i = first; i < runs_.size(); ++i) {
    runs_[i].away_before = away_;
    away_ += runs_[i].away;
  }
}

}  // namespace dyno
