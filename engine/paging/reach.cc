// SPDX-License-Identifier: Apache-2.0
#include "engine/paging/reach.h"

#include <algorithm>

#include "engine/keyspace/value.h"
#include "engine/types/data_type.h"
#include "engine/types/hash/hash_fields.h"
#include "engine/types/list/list_nodes.h"
#include "engine/types/set/set_members.h"
#include "engine/types/zset/paged_zset.h"
#include "protocol/check.h"

namespace dyno {
namespace {

// How many pages like this one are read together, by those who go through them in order.
uint64_t pages_at_once(const Page& page) {
  constexpr uint64_t kBytes = uint64_t{256} << 10;
  constexpr uint64_t kPagesMax = 32;
  return std::clamp<uint64_t>(kBytes / page.bytes, 1, kPagesMax);
}

}  // namespace

bool can_be_paged(const Entry* entry) {
  return entry->encoding() == Encoding::kLarge &&
         (!has_parts(entry->type()) || data_type(entry->type()).paging != nullptr);
}

const PagingOps& paging_of(const Entry* entry) {
  const PagingOps* paging = data_type(entry->type()).paging;
  DYNO_CHECK(paging != nullptr);
  return *paging;
}

Pages*& pages_of(const Entry* large) {
  DYNO_CHECK(large->encoding() == Encoding::kLarge);
  switch (large->type()) {
    case Type::kHash:
      return large->large<LargeHash>()->pages;
    case Type::kSet:
      return large->large<LargeSet>()->pages;
    case Type::kZSet:
      return large->large<LargeZSet>()->pages;
    case Type::kList:
      return large->large<ListNodes>()->pages;
    default:
      return paging_of(large).pages(large);
  }
}

uint64_t elements_away(const Entry* collection) {
  const Pages* pages = can_be_paged(collection) ? pages_of(collection) : nullptr;
  return pages == nullptr ? 0 : pages->away();
}

uint64_t element_count(const Entry* collection) {
  return value_ops(collection).length(collection) + elements_away(collection);
}

uint64_t Reach::missing() const {
  return is_all_ ? pages_.away() : std::min(missing_, pages_.away());
}

uint64_t Reach::missing_bytes() const {
  PageDirectory& directory = pages_.directory();
  if (is_all_) return directory.away_bytes();
  uint64_t bytes = 0;
  for (const Pages::Span& span : spans_) {
    directory.for_each(span, [&](const Page& page) { bytes += page.away_bytes(); });
  }
  return std::min(bytes, directory.away_bytes());
}

void Reach::add(Pages::Span span) {
  if (span.begin == span.end) return;
  spans_.push_back(span);
  missing_ += pages_.directory().away_in(span);
}

void Reach::add_members(uint32_t first, uint64_t end) {
  pages_.members().for_each(first, end,
                            [&](const Boundary& begin) { add(pages_.directory().holding(begin)); });
}

void Reach::add_element(std::string_view name) {
  if (has_parts(entry_->type())) {
    const PagingOps& paging = paging_of(entry_);
    if (paging.add_part != nullptr) return paging.add_part(name, this);
    const std::optional<Boundary> place = paging.place_of_part(name);
    if (place) add(pages_.directory().holding(*place));
    return;
  }
  if (entry_->type() != Type::kZSet) {
    return add(pages_.directory().holding(Pages::of_element(name)));
  }
  const ZSetView::Place place = ZSetView(entry_).find(name);
  if (!place.found) return add_members(place.position, uint64_t{place.position} + 1);
  // Its page counts as used, unless the member is a stray.
  const Pages::Span span = pages_.directory().holding(PagedZSet::boundary(place.score, name));
  if (pages_.directory().away_in(span) == 0) add(span);
}

void Reach::add_positions(uint32_t first, uint64_t end) {
  if (entry_->type() == Type::kZSet) return add_members(first, end);
  add_stretch({first}, {end});
}

void Reach::add_ranks(RankRange ranks) {
  if (ranks.count == 0) return;
  if (entry_->type() == Type::kList) return add(pages_.span_of(ranks));
  add(PagedZSet(*entry_->large<LargeZSet>()).span_of(ranks));
}

void Reach::add_pages(const Boundary& from) {
  const PageDirectory& directory = pages_.directory();
  const PageDirectory::Place begin = directory.at_or_after(from);
  if (begin == directory.end()) return;
  PageDirectory::Place end = begin;
  for (uint64_t left = pages_at_once(directory[begin]); left > 0 && end != directory.end();
       --left) {
    end = directory.next(end);
  }
  add({begin, end});
}

void Reach::add_end(bool is_first, uint64_t count) {
  auto add_some = [&](uint64_t some) {
    some = std::min(some, size());
    add_ranks({is_first ? 0 : size() - some, some});
  };
  const uint64_t missing_before = missing_;
  add_some(count);
  if (missing_ == missing_before) return;
  const Page& page = pages_.directory()[spans_.back().begin];
  spans_.pop_back();
  missing_ = missing_before;
  add_some(count + (pages_at_once(page) - 1) * page.count);
}

void Reach::add_cut(const Boundary& boundary) {
  add_stretch(boundary, boundary);
}

}  // namespace dyno
