// SPDX-License-Identifier: Apache-2.0
#include "engine/types/shared/pages.h"

#include <string>
#include <utility>

#include "engine/keyspace/keyspace.h"
#include "protocol/check.h"

namespace dyno {

void ObsoletePages::add(uint64_t number) {
  const std::lock_guard lock(mutex_);
  numbers_.push_back(number);
}

std::vector<uint64_t> ObsoletePages::take() {
  const std::lock_guard lock(mutex_);
  return std::exchange(numbers_, {});
}

Boundary Pages::of_element(std::string_view name) {
  return {element_position(name), std::string(name)};
}

Boundary Pages::next_away(const Boundary& from) const {
  const PageDirectory::Place next = directory_.next_away(directory_.at_or_after(from));
  if (next == directory_.end()) return Boundary::last();
  DYNO_CHECK(from < directory_[next].begin);
  return directory_[next].begin;
}

void Pages::dissolve(Span span) {
  DYNO_CHECK(directory_.away_in(span) == 0);
  drop(span);
}

void Pages::drop(Span span) {
  directory_.for_each(span, [this](const Page& page) { obsolete_.add(page.number); });
  directory_.erase(span);
}

void Pages::erase_before(const Boundary& boundary) {
  dissolve(directory_.overlapping(boundary, boundary));
  drop({{}, directory_.at_or_after(boundary)});
}

uint64_t Pages::locate(RankRange items) const {
  const Span span = span_of(items);
  DYNO_CHECK(directory_.away_in(span) == 0);
  return items.first - directory_.away_before(span.begin);
}

uint64_t Pages::open(RankRange items, uint64_t size) {
  const RankRange gap{items.first, 0};
  const uint64_t index = locate(gap);
  dissolve(span_of(gap));
  renumber(of_item(items.first), static_cast<int64_t>(items.count), 2 * items.first < size);
  return index;
}

RankRange Pages::close(RankRange items, uint64_t size) {
  const uint64_t first = locate({items.first, 0});
  const uint64_t end = locate({items.first + items.count, 0});
  drop(span_of(items));
  const bool is_near_head = 2 * items.first + items.count < size;
  renumber(of_item(items.first), -static_cast<int64_t>(items.count), is_near_head);
  return {first, end - first};
}

void Pages::renumber(const Boundary& boundary, int64_t change, bool is_near_head) {
  const PageDirectory::Place place = directory_.at_or_after(boundary);
  const auto shift = static_cast<uint64_t>(is_near_head ? -change : change);
  if (is_near_head) head_ += shift;
  directory_.for_each(is_near_head ? Span{{}, place} : Span{place, directory_.end()},
                      [shift](Page& page) {
                        page.begin.order += shift;
                        page.end.order += shift;
                      });
}

}  // namespace dyno
