// SPDX-License-Identifier: Apache-2.0
#include "engine/paging/page_elements.h"

#include <algorithm>
#include <cmath>
#include <cstring>
#include <deque>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "engine/paging/reach.h"
#include "engine/types/hash/hash_fields.h"
#include "engine/types/list/list_nodes.h"
#include "engine/types/set/set_members.h"
#include "engine/types/zset/paged_zset.h"
#include "protocol/check.h"

namespace dyno {
namespace {

// A stretch with less than this part of a page is small.
constexpr size_t kSmallShare = 4;
// What one step of a table's scan asks for.
constexpr uint32_t kStepElements = 14;

struct Element {
  uint64_t order = 0;
  std::string_view name;
  std::string_view value;

  [[nodiscard]] size_t bytes() const { return name.size() + value.size(); }
  [[nodiscard]] bool is_below(const Boundary& boundary) const {
    return order != boundary.order ? order < boundary.order : name < boundary.text;
  }
};

// The elements in memory from one boundary up to another, in order, or the first of them: enough to
// exceed a limit. They point into the value.
class Stretch {
 public:
  Stretch(Entry* entry, const Boundary& from, const Boundary& to, PageSize limit)
      : from_(from), to_(to), limit_(limit) {
    if (entry->type() == Type::kList) {
      add_items(*entry->large<ListNodes>());
    } else if (entry->type() == Type::kZSet) {
      add_scored(*entry->large<LargeZSet>());
    } else {
      add_named(entry);
    }
  }

  [[nodiscard]] const std::vector<Element>& elements() const { return elements_; }
  [[nodiscard]] size_t bytes() const { return bytes_; }
  // There may be more. Then there are at least two.
  [[nodiscard]] bool is_full() const {
    return elements_.size() > 1 && (elements_.size() > limit_.elements || bytes_ > limit_.bytes);
  }
  // A short one between this element, which is not the first, and the one before.
  [[nodiscard]] Boundary boundary_before(size_t index) const {
    const Element& element = elements_[index];
    const Element& before = elements_[index - 1];
    if (before.order != element.order) return {element.order};
    const auto differs = std::ranges::mismatch(element.name, before.name).in1;
    return {element.order, std::string(element.name.begin(), differs + 1)};
  }

 private:
  // Returns whether more are wanted.
  bool add(const Element& element) {
    elements_.push_back(element);
    bytes_ += element.bytes();
    return !is_full();
  }

  void add_items(const ListNodes& list) {
    const Pages& pages = *list.pages;
    const uint64_t head = pages.of_item(0).order;
    const uint64_t end = std::min(to_.order, head + list.size() + pages.away());
    uint64_t number = std::max(from_.order, head);
    if (number >= end) return;
    const RankRange items{number - head, end - number};
    list.for_each(pages.locate(items), items.count, [&](const uint8_t* at) {
      const packed::Item item = packed::read(at);
      const bool is_text = item.kind == packed::Item::Kind::kText;
      return add({number++, {}, is_text ? item.text : item.view(&numbers_.emplace_back())});
    });
  }

  void add_scored(LargeZSet& set) {
    const uint64_t first = PagedZSet::here_below(set.tree, from_);
    const uint64_t end = PagedZSet::here_below(set.tree, to_);
    set.tree.for_each(first, end - first, false, [&](const Member* at) {
      const std::string_view score(reinterpret_cast<const char*>(&at->score), sizeof(double));
      return add({BTree::ordered(at->score), at->text(), score});
    });
  }

  void add_named(Entry* entry) {
    auto consider = [&](std::string_view name, std::string_view value) {
      const Element element{element_position(name), name, value};
      if (!element.is_below(from_) && element.is_below(to_)) add(element);
    };
    for (uint64_t at = from_.order; at <= std::min<uint64_t>(to_.order, UINT32_MAX);) {
      const auto position = static_cast<uint32_t>(at);
      at = entry->type() == Type::kHash
               ? HashFields(entry).scan(
                     position, kStepElements,
                     [&](const FieldView& each) { consider(each.field.text, each.value.text); })
               : SetMembers(entry).scan(position, kStepElements,
                                        [&](const packed::Item& each) { consider(each.text, {}); });
      if (at == 0 || is_full()) break;
    }
    std::sort(elements_.begin(), elements_.end(), [](const Element& a, const Element& b) {
      return std::tie(a.order, a.name) < std::tie(b.order, b.name);
    });
  }

  const Boundary& from_;
  const Boundary& to_;
  const PageSize limit_;
  std::vector<Element> elements_;
  size_t bytes_ = 0;
  std::deque<packed::Item::Buffer> numbers_;  // The texts of items that are integers.
};

void append_bytes(std::string_view bytes, std::string* record) {
  uint8_t size[10];
  record->append(size, write_varint(size, bytes.size()));
  record->append(bytes);
}

std::optional<std::string_view> take_element_bytes(std::string_view* record) {
  constexpr unsigned kSizeBitsMax = 35;
  uint64_t size = 0;
  for (unsigned shift = 0; !record->empty() && shift < kSizeBitsMax; shift += 7) {
    const auto byte = static_cast<uint8_t>(record->front());
    record->remove_prefix(1);
    size |= uint64_t{byte & 127u} << shift;
    if (byte >= 128) continue;
    if (size > record->size()) break;
    const std::string_view bytes = record->substr(0, size);
    record->remove_prefix(size);
    return bytes;
  }
  return std::nullopt;
}

double score_of(const Element& element) {
  double score = 0;
  std::memcpy(&score, element.value.data(), sizeof(score));
  return score;
}

// The elements, without their order; none if the record is malformed.
std::vector<Element> read_record(std::string_view record, Type type) {
  std::vector<Element> elements;
  while (!record.empty()) {
    const std::optional<std::string_view> name = take_element_bytes(&record);
    const std::optional<std::string_view> value = name ? take_element_bytes(&record) : std::nullopt;
    if (!value) return {};
    const Element& element = elements.emplace_back(Element{0, *name, *value});
    if (type != Type::kZSet) continue;
    if (value->size() != sizeof(double) || std::isnan(score_of(element))) return {};
  }
  return elements;
}

std::vector<uint32_t> positions_of(const std::vector<Element>& elements) {
  std::vector<uint32_t> positions;
  positions.reserve(elements.size());
  for (const Element& each : elements) positions.push_back(element_position(each.name));
  return positions;
}

// Where a list's page begins, or would, among the items in memory.
uint64_t index_of(const Pages& pages, const Page& page) {
  return pages.locate({page.begin.order - pages.of_item(0).order, 0});
}

}  // namespace

CutPage cut_page(Entry* entry, const Boundary& from, const Boundary& to, PageSize size) {
  if (has_parts(entry->type())) return paging_of(entry).cut_page(entry, from, to, size);
  const Stretch stretch(entry, from, to, {2 * size.elements, 2 * size.bytes});
  const std::vector<Element>& elements = stretch.elements();
  CutPage cut;
  if (elements.empty()) return cut;
  const bool is_all = !stretch.is_full();
  cut.is_small = is_all && elements.size() * kSmallShare < size.elements &&
                 stretch.bytes() * kSmallShare < size.bytes;
  size_t count = 0;
  auto has_room = [&] {
    if (is_all) return count < elements.size();
    return count + 1 < elements.size() && count < size.elements && cut.record.size() < size.bytes;
  };
  for (; has_room(); ++count) {
    append_bytes(elements[count].name, &cut.record);
    append_bytes(elements[count].value, &cut.record);
  }
  Page& page = cut.page;
  page.count = static_cast<uint32_t>(count);
  page.bytes = cut.record.size();
  page.first_order = elements.front().order;
  if (entry->type() == Type::kList) {
    // Numbers that no item has yet must be outside of all pages.
    page.begin = {page.first_order};
    page.end = {page.first_order + count};
    return cut;
  }
  page.begin = from;
  page.end = is_all ? to : stretch.boundary_before(count);
  return cut;
}

Boundary visit_stretch(Entry* entry, const Boundary& from, const Boundary& to,
                       const std::function<void(std::string_view)>& visit) {
  const Stretch stretch(entry, from, to, {});
  const std::vector<Element>& elements = stretch.elements();
  const size_t count = elements.size() - (stretch.is_full() ? 1 : 0);
  for (size_t i = 0; i < count; ++i) visit(elements[i].name);
  return stretch.is_full() ? stretch.boundary_before(count) : to;
}

bool is_in_memory(Entry* entry, std::string_view name) {
  if (entry->type() == Type::kZSet) return ZSetView(entry).find(name).found;
  if (entry->type() == Type::kSet) return SetMembers(entry).contains(name);
  return static_cast<bool>(HashFields(entry).find(name, HashFields::kBeforeAll));
}

std::string_view draw_in_memory(Entry* entry, const std::function<uint64_t()>& random) {
  const auto draw = [&](const auto& table) { return table.node(*table.random_of_uneven(random)); };
  if (entry->type() == Type::kZSet) return draw(entry->large<LargeZSet>()->table)->text();
  if (entry->type() == Type::kSet) return draw(entry->large<LargeSet>()->members)->member();
  return draw(entry->large<LargeHash>()->fields)->field();
}

void send_away(Entry* entry, PageDirectory::Place place) {
  if (has_parts(entry->type())) return paging_of(entry).send_away(entry, place);
  Pages& pages = *pages_of(entry);
  Page& page = pages.directory()[place];
  if (entry->type() == Type::kList) {
    entry->large<ListNodes>()->erase(index_of(pages, page), page.count);
    return pages.directory().set_state(place, Page::State::kAway);
  }
  const Stretch stretch(entry, page.begin, page.end, {SIZE_MAX, SIZE_MAX});
  DYNO_CHECK(stretch.elements().size() == page.count);
  if (entry->type() == Type::kZSet) {
    LargeZSet& set = *entry->large<LargeZSet>();
    page.handle = pages.members().add(page.begin, positions_of(stretch.elements()));
    set.erase(PagedZSet(set).here_below(page.begin), page.count);
  } else if (entry->type() == Type::kHash) {
    for (const Element& each : stretch.elements()) (void)HashFields(entry).erase(each.name, 0);
  } else {
    for (const Element& each : stretch.elements()) (void)SetMembers(entry).erase(each.name);
  }
  pages.directory().set_state(place, Page::State::kAway);
}

bool has_strays(Entry* entry, const Page& page) {
  if (entry->type() != Type::kZSet) return false;
  const PagedZSet set(*entry->large<LargeZSet>());
  return set.here_below(page.begin) != set.here_below(page.end);
}

bool bring_back(Entry* entry, PageDirectory::Place place, std::string_view record,
                const Limits& limits) {
  if (has_parts(entry->type())) return paging_of(entry).bring_back(entry, place, record);
  Pages& pages = *pages_of(entry);
  const Page& page = pages.directory()[place];
  const std::vector<Element> elements = read_record(record, entry->type());
  if (elements.size() != page.count) return false;
  const bool is_stale = has_strays(entry, page);
  if (entry->type() == Type::kList) {
    uint64_t index = index_of(pages, page);
    for (const Element& each : elements) {
      entry->large<ListNodes>()->insert(index++, packed::Encoded(each.value));
    }
  } else if (entry->type() == Type::kZSet) {
    pages.members().erase(page.handle, positions_of(elements));
    for (const Element& each : elements) entry->large<LargeZSet>()->add(each.name, score_of(each));
  } else if (entry->type() == Type::kHash) {
    for (const Element& each : elements) {
      DYNO_CHECK(
          HashFields(entry).set(each.name, each.value, limits, 0, HashFields::Deadline::kDropped));
    }
  } else {
    for (const Element& each : elements) DYNO_CHECK(SetMembers(entry).add(each.name, limits));
  }
  pages.directory().set_state(place, Page::State::kCopied);
  if (is_stale) pages.dissolve({place, pages.directory().next(place)});
  return true;
}

}  // namespace dyno
