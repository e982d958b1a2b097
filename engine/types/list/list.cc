// SPDX-License-Identifier: Apache-2.0
//
// Lists: what they are here, their encodings and every change of one. The commands are in
// list_commands.cc, list_blocking.cc and sort.cc.
//
// Encodings: kPacked, a run of items inside the entry (packed.h), while there are at most
// kPackedItemsMax of them in kPackedBytesMax bytes; then kLarge, nodes of such runs (list_nodes.h),
// until it has shrunk to half of that. Both ends are cheap to push and pop at any size.
//
// OBJECT ENCODING answers something else: what Redis 7.2 would have made of the same list,
// "listpack" up to list-max-listpack-size and "quicklist" beyond, until it has shrunk to half that
// size. A large list stores that mark and, while it is not set, the bytes that Redis' listpack
// would take.
//
// Concurrent writers: each element has an identity of its own. All pushes survive, in the order of
// their stamps; a pop removes the element that it saw; LSET is resolved per element.
#include "engine/types/list/list.h"

#include <algorithm>
#include <array>
#include <cstring>

#include "engine/execution/before_change.h"
#include "engine/keyspace/reclaimer.h"
#include "engine/keyspace/value.h"
#include "engine/types/list/listpack_size.h"
#include "engine/types/shared/pages.h"
#include "protocol/check.h"

namespace dyno {
namespace {

constexpr size_t kPackedItemsMax = 128;
constexpr size_t kPackedBytesMax = 2048;
// The largest header of an item that fits a packed run.
constexpr size_t kItemHeadBytesMax = 3;

// --- What every type offers

bool is_packed(const Entry* entry) {
  return entry->encoding() == Encoding::kPacked;
}

size_t length(const Entry* entry) {
  return is_packed(entry) ? packed::count(entry->value()) : entry->large<ListNodes>()->size();
}

size_t value_bytes(const Entry* entry) {
  return is_packed(entry) ? packed::value_bytes(entry->value()) : sizeof(ListNodes*);
}

bool destroy_some(Entry* entry, size_t budget) {
  return is_packed(entry) || ListNodes::destroy_some(entry->large<ListNodes>(), budget);
}

void destroy(Entry* entry) {
  while (!destroy_some(entry, SIZE_MAX)) {
  }
}

Entry* copy(const Entry* entry, int db, std::string_view name) {
  size_t bytes = value_bytes(entry);
  Entry* copied =
      Entry::make(entry->type(), entry->encoding(), db, name, entry->has_deadline(), bytes);
  if (entry->has_deadline()) copied->set_deadline(entry->deadline());
  if (is_packed(entry)) {
    std::memcpy(copied->value(), entry->value(), bytes);
  } else {
    copied->set_large(entry->large<ListNodes>()->copy());
  }
  return copied;
}

std::string_view encoding_name(const Entry* entry) {
  bool quicklist = !is_packed(entry) && entry->large<ListNodes>()->is_quicklist;
  return quicklist ? "quicklist" : "listpack";
}

size_t memory_bytes(const Entry* entry, size_t samples) {
  size_t bytes = memory::usable_bytes(entry);
  return is_packed(entry) ? bytes : bytes + entry->large<ListNodes>()->memory_bytes(samples);
}

uint64_t compact(Entry* entry, uint64_t cursor) {
  ListNodes* list = memory::out_of_thin_span(entry->large<ListNodes>());
  entry->set_large(list);
  return list->leave_thin_spans(cursor, kCompactedAtOnce);
}

void record(Key& key) {
  List list(key);
  list.for_each(0, list.size(), [&](size_t index, const packed::Item& item) {
    packed::Item::Buffer buffer;
    key.record(EffectKind::kListInsert, item.view(&buffer), {}, static_cast<int64_t>(index));
    return true;
  });
  if (key.entry()->has_deadline()) {
    key.record(EffectKind::kDeadline, {}, {}, key.entry()->deadline());
  }
}

}  // namespace

const ValueOps kListOps = {length,        value_bytes,  destroy, destroy_some,         copy,
                           encoding_name, memory_bytes, record,  /*prefetch=*/nullptr, compact};

// --- Reading

size_t List::size() const {
  if (!key_.exists()) return 0;
  return length(key_.entry()) + (key_.is_cold() ? nodes()->pages->away() : 0);
}

size_t List::locate_paged(size_t first, size_t count) const {
  return nodes()->pages->locate({first, count});
}

const uint8_t* List::packed_at(size_t index) const {
  const uint8_t* item = packed::begin(value());
  for (; index > 0; --index) item = next_item(item);
  return item;
}

packed::Item List::at(size_t index) const {
  return packed::read(is_packed() ? packed_at(index) : nodes()->at(in_nodes(index, 1)));
}

packed::Item List::end(ListEnd end) const {
  bool head = end == ListEnd::kHead;
  if (is_packed()) return packed::read(packed_at(head ? 0 : packed::count(value()) - 1));
  if (key_.is_cold()) [[unlikely]]
    return at(head ? 0 : size() - 1);
  return packed::read(head ? nodes()->front() : nodes()->back());
}

size_t List::find(std::string_view element) const {
  packed::Encoded encoded(element);
  ItemMatcher wanted(encoded);
  size_t found = size();
  for_each_item(0, found, [&](size_t index, const uint8_t* item) {
    if (!wanted.matches(item)) return true;
    found = index;
    return false;
  });
  return found;
}

// --- Encodings

void List::make_large() {
  ListNodes* large = ListNodes::make();
  large->listpack_bytes = kListpackHeaderBytes;
  if (!key_.exists()) {
    Entry* fresh = Entry::make(Type::kList, Encoding::kLarge, key_.db(), key_.name(), false,
                               sizeof(ListNodes*));
    fresh->set_large(large);
    key_.put(fresh);
    return;
  }
  const uint8_t* end = packed::end(value());
  for (const uint8_t* at = packed::begin(value()); at < end;) {
    packed::Item item = packed::read(at);
    packed::Item::Buffer buffer;
    large->push_back(packed::Encoded(item.view(&buffer)));
    large->listpack_bytes += listpack_bytes(item);
    at = item.next;
  }
  Entry* entry = Entry::resize_value(key_.entry(), sizeof(ListNodes*), 0);
  entry->set_encoding(Encoding::kLarge);
  entry->set_large(large);
  key_.moved(entry);
}

void List::make_packed() {
  ListNodes* large = nodes();
  const size_t bytes = large->items_bytes();
  Entry* entry = Entry::resize_value(key_.entry(), packed::kHeaderBytes + bytes, 0);
  entry->set_encoding(Encoding::kPacked);
  packed::set_header(entry->value(), static_cast<uint32_t>(bytes),
                     static_cast<uint32_t>(large->size()));
  uint8_t* to = entry->value() + packed::kHeaderBytes;
  large->for_each_run(0, large->size(), [&](const uint8_t* first, uint32_t count, const uint8_t*) {
    to = std::copy(first, skip_items(first, count), to);
    return true;
  });
  key_.moved(entry);
  DYNO_CHECK(ListNodes::destroy_some(large, SIZE_MAX));
}

void List::expect(size_t count, size_t bytes) {
  int64_t fill = key_.context().limits.list_packed_size;
  if (!key_.exists() || is_packed()) {
    size_t held = 0;
    size_t held_bytes = 0;
    if (key_.exists()) {
      held = packed::count(value());
      held_bytes = packed::items_bytes(value());
    }
    bool fits = held + count <= kPackedItemsMax &&
                held_bytes + bytes + count * kItemHeadBytesMax <= kPackedBytesMax;
    // Packed runs are well below any limit that is given in bytes.
    if (fits && (fill < 0 || held + count <= listpack_limit(fill).count)) return;
    make_large();
  }
  ListNodes* list = nodes();
  if (!list->is_quicklist &&
      exceeds_listpack(fill, list->listpack_bytes + bytes, list->size() + count)) {
    list->is_quicklist = true;
  }
}

void List::note_added(std::string_view element) {
  ListNodes* list = nodes();
  if (!list->is_quicklist) list->listpack_bytes += listpack_bytes(element);
}

void List::note_removed(const packed::Item& item) {
  if (!nodes()->is_quicklist) nodes()->listpack_bytes -= listpack_bytes(item);
}

void List::note_shrinkage() {
  ListNodes* list = nodes();
  if (key_.is_cold()) return;
  if (list->is_quicklist) end_quicklist();
  if (!list->is_quicklist && list->size() <= kPackedItemsMax / 2 &&
      list->items_bytes() <= kPackedBytesMax / 2) {
    make_packed();
  }
}

// A quicklist that has shrunk to half of a listpack's limit is a listpack again.
void List::end_quicklist() {
  ListNodes* list = nodes();
  ListpackLimit limit = listpack_limit(key_.context().limits.list_packed_size);
  // Most items take one byte more in Redis, for reading backwards.
  size_t estimate = kListpackHeaderBytes + list->items_bytes() + list->size();
  if (estimate > limit.bytes / 2 || list->size() > limit.count / 2) return;
  list->is_quicklist = false;
  list->listpack_bytes = kListpackHeaderBytes;
  list->for_each(0, list->size(), [&](const uint8_t* item) {
    list->listpack_bytes += listpack_bytes(packed::read(item));
    return true;
  });
}

// --- Changes

uint8_t* List::open_packed(const uint8_t* at, size_t bytes, uint32_t count) {
  uint8_t* old = value();
  size_t used = packed::value_bytes(old);
  auto offset = static_cast<size_t>(at - old);
  Entry* entry = Entry::resize_value(key_.entry(), used + bytes, used);
  key_.moved(entry);
  uint8_t* run = entry->value();
  std::memmove(run + offset + bytes, run + offset, used - offset);
  packed::set_header(run, static_cast<uint32_t>(packed::items_bytes(run) + bytes),
                     packed::count(run) + count);
  return run + offset;
}

void List::close_packed(const uint8_t* from, const uint8_t* to, uint32_t count) {
  uint8_t* run = value();
  auto bytes = static_cast<size_t>(to - from);
  std::memmove(const_cast<uint8_t*>(from), to, static_cast<size_t>(packed::end(run) - to));
  packed::set_header(run, static_cast<uint32_t>(packed::items_bytes(run) - bytes),
                     packed::count(run) - count);
  size_t left = packed::value_bytes(run);
  key_.moved(Entry::resize_value(key_.entry(), left, left));
}

void List::push_packed(ListEnd end, Args elements) {
  size_t bytes = 0;
  if (elements.size() == 1) {
    bytes = packed::Encoded(elements[0]).size();
  } else {
    for (std::string_view element : elements) bytes += packed::Encoded(element).size();
  }
  auto count = static_cast<uint32_t>(elements.size());
  bool head = end == ListEnd::kHead;
  uint8_t* gap;
  Entry* fresh = nullptr;
  if (key_.exists()) {
    gap = open_packed(head ? packed::begin(value()) : packed::end(value()), bytes, count);
  } else {
    fresh = Entry::make(Type::kList, Encoding::kPacked, key_.db(), key_.name(), false,
                        packed::kHeaderBytes + bytes);
    packed::set_header(fresh->value(), static_cast<uint32_t>(bytes), count);
    gap = fresh->value() + packed::kHeaderBytes;
  }
  if (head) {
    for (size_t i = elements.size(); i > 0; --i) gap = packed::Encoded(elements[i - 1]).write(gap);
  } else {
    for (std::string_view element : elements) gap = packed::Encoded(element).write(gap);
  }
  if (fresh != nullptr) key_.put(fresh);
}

void List::push(ListEnd end, Args elements) {
  bool head = end == ListEnd::kHead;
  size_t held = size();
  size_t bytes = 0;
  for (std::string_view element : elements) bytes += element.size();
  expect(elements.size(), bytes);
  if (!key_.exists() || is_packed()) {
    push_packed(end, elements);
  } else {
    ListNodes* list = nodes();
    if (key_.is_cold()) [[unlikely]]
      list->pages->open({head ? 0 : held, elements.size()}, held);
    for (std::string_view element : elements) {
      packed::Encoded item(element);
      head ? list->push_front(item) : list->push_back(item);
      note_added(element);
    }
  }
  if (!key_.records()) return;
  for (std::string_view element : elements) {
    key_.record({.kind = EffectKind::kListInsert,
                 .element = element,
                 .position = head ? 0 : static_cast<int64_t>(held++),
                 .at_head = head});
  }
}

void List::erase_from_nodes(size_t first, size_t count) {
  ListNodes* list = nodes();
  bool at_head = first == 0;
  bool at_tail = first + count == list->size();
  if (count == 1 && (at_head || at_tail)) {
    const uint8_t* item = at_head ? list->front() : list->back();
    if (!list->is_quicklist) note_removed(packed::read(item));
    at_head ? list->pop_front() : list->pop_back();
    return;
  }
  if (!list->is_quicklist) {
    list->for_each(first, count, [&](const uint8_t* item) {
      note_removed(packed::read(item));
      return true;
    });
  }
  if (ListNodes* rest = list->cut(first, &count); rest != nullptr) {
    Entry* entry = Entry::make(Type::kList, Encoding::kLarge, key_.db(), {}, false, sizeof(rest));
    entry->set_large(rest);
    key_.context().keyspace.reclaimer().give(entry);
  }
  list->erase(first, count);
}

void List::will_change(size_t first, size_t count) {
  BeforeChange* before = BeforeChange::of(key_);
  if (before == nullptr) return;
  if (Pages* pages = key_.is_cold() ? nodes()->pages : nullptr) {
    bool is_away = false;
    pages->directory().for_each(pages->span_of({first, count}),
                                [&](const Page& page) { is_away |= page.away_bytes() != 0; });
    if (is_away) return before->will_replace(key_);
  }
  for_each(first, count, [&](size_t index, const packed::Item& item) {
    packed::Item::Buffer buffer;
    before->will_change_item(key_, index, item.view(&buffer));
    return true;
  });
}

void List::erase(size_t first, size_t count) {
  if (count == 0) return;
  if (key_.records()) [[unlikely]]
    will_change(first, count);
  key_.record(EffectKind::kListErase, {}, {}, static_cast<int64_t>(first),
              static_cast<int64_t>(count));
  if (count == size()) return key_.erase_empty();
  if (is_packed()) {
    const uint8_t* from = packed_at(first);
    const uint8_t* to = from;
    for (size_t i = 0; i < count; ++i) to = next_item(to);
    close_packed(from, to, static_cast<uint32_t>(count));
  } else if (key_.is_cold()) [[unlikely]] {
    const RankRange here = nodes()->pages->close({first, count}, size());
    if (here.count != 0) erase_from_nodes(here.first, here.count);
    note_shrinkage();
  } else {
    erase_from_nodes(first, count);
    note_shrinkage();
  }
}

void List::pop(ListEnd end, size_t count) {
  erase(end == ListEnd::kHead ? 0 : size() - count, count);
}

void List::set(size_t index, std::string_view element) {
  will_change(index, 1);
  expect(1, element.size());
  packed::Encoded fresh(element);
  if (!is_packed()) {
    const size_t here = in_nodes(index, 1);
    if (Pages* pages = nodes()->pages) pages->dissolve(pages->span_of({index, 1}));
    note_removed(packed::read(nodes()->at(here)));
    nodes()->replace(here, fresh);
    note_added(element);
    note_shrinkage();
  } else {
    const uint8_t* at = packed_at(index);
    auto old_size = static_cast<size_t>(next_item(at) - at);
    if (fresh.size() > old_size) {
      at = open_packed(at, fresh.size() - old_size, 0);
    } else if (fresh.size() < old_size) {
      auto offset = at - value();
      close_packed(at, at + (old_size - fresh.size()), 0);
      at = value() + offset;
    }
    fresh.write(const_cast<uint8_t*>(at));
  }
  key_.record(EffectKind::kListSet, element, {}, static_cast<int64_t>(index));
}

void List::insert(size_t index, std::string_view element) {
  expect(1, element.size());
  packed::Encoded fresh(element);
  if (is_packed()) {
    fresh.write(open_packed(packed_at(index), fresh.size(), 1));
  } else {
    nodes()->insert(key_.is_cold() ? nodes()->pages->open({index, 1}, size()) : index, fresh);
    note_added(element);
  }
  key_.record(EffectKind::kListInsert, element, {}, static_cast<int64_t>(index));
}

size_t List::erase_equal(std::string_view element, size_t limit, bool from_tail) {
  packed::Encoded wanted(element);
  if (!is_packed()) {
    ListNodes* list = nodes();
    size_t erased = list->erase_equal(wanted, limit, from_tail, [&](size_t index) {
      if (BeforeChange* before = BeforeChange::of(key_))
        before->will_change_item(key_, index, element);
      key_.record(EffectKind::kListErase, {}, {}, static_cast<int64_t>(index), 1);
    });
    if (erased == 0) return 0;
    if (!list->is_quicklist) list->listpack_bytes -= erased * listpack_bytes(element);
    if (list->size() == 0) {
      key_.erase_empty();
    } else {
      note_shrinkage();
    }
    return erased;
  }
  // A packed run is short: note where the matches are, then take each out in turn.
  ItemMatcher matcher(wanted);
  size_t erased = 0;
  std::array<uint8_t, kPackedItemsMax> matches;
  size_t match_count = 0;
  size_t index = 0;
  const uint8_t* end = packed::end(value());
  for (const uint8_t* at = packed::begin(value()); at < end; ++index) {
    const uint8_t* following = next_item(at);
    if (matcher.matches(at, following)) matches[match_count++] = static_cast<uint8_t>(index);
    at = following;
  }
  size_t taken = std::min(limit, match_count);
  for (; erased < taken; ++erased) {
    erase(from_tail ? matches[match_count - 1 - erased] : matches[erased] - erased, 1);
  }
  return erased;
}

}  // namespace dyno
