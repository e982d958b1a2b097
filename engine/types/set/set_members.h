// SPDX-License-Identifier: Apache-2.0
//
// The members of one set, as they lie in memory.
//
//   kIntegers  all members are integers: integer_run.h, ascending
//   kPacked    one item for each member, in the order of their insertion
//   kLarge     LargeSet: a table of nodes, and a heap of those that will expire
//
//   node := head:varint member heap_index:u32?        head = size * 2 + has deadline
//
// A set of integers becomes kPacked with the first member that is not one, if it is small enough
// then, and kLarge when it outgrows the limits or gets its first deadline; it never goes back. A
// member whose deadline has passed is *due*: it is still stored, but commands do not see it.
//
// Works on an entry that may or may not be in a table. Any change of the members may move the
// entry: call entry() afterwards. Guarded by the lock of the entry's slot.
#pragma once

#include <cstdint>
#include <cstring>
#include <optional>
#include <string_view>

#include "engine/base/limits.h"
#include "engine/execution/session.h"
#include "engine/keyspace/entry.h"
#include "engine/keyspace/keyspace.h"
#include "engine/keyspace/table.h"
#include "engine/types/set/integer_run.h"
#include "engine/types/shared/deadline_heap.h"
#include "engine/types/shared/packed.h"

namespace dyno {

class Pages;

class MemberNode {
 public:
  [[nodiscard]] static MemberNode* make(std::string_view member, bool is_timed = false);
  [[nodiscard]] std::string_view member() const {
    uint64_t head;
    const uint8_t* at = read_varint(reinterpret_cast<const uint8_t*>(this), &head);
    return {reinterpret_cast<const char*>(at), head >> 1};
  }
  [[nodiscard]] bool is_timed() const { return (*reinterpret_cast<const uint8_t*>(this) & 1) != 0; }
  // Only with is_timed().
  [[nodiscard]] uint32_t heap_index() const {
    uint32_t index;
    std::memcpy(&index, after_member(), sizeof(index));
    return index;
  }
  void set_heap_index(uint32_t index) { std::memcpy(after_member(), &index, sizeof(index)); }

 private:
  [[nodiscard]] char* after_member() const {
    const std::string_view text = member();
    return const_cast<char*>(text.data()) + text.size();
  }
};

struct MemberTraits {
  using Node = MemberNode;
  using Key = std::string_view;
  [[nodiscard]] static bool equal(const MemberNode* node, std::string_view member) {
    return node->member() == member;
  }
  [[nodiscard]] static uint32_t position(const MemberNode* node) {
    return element_position(node->member());
  }
};

struct LargeSet {
  [[nodiscard]] int64_t deadline_of(const MemberNode* node) const {
    return node->is_timed() ? deadlines.at(node->heap_index()).deadline_ms : kNoDeadline;
  }

  Table<MemberTraits> members;
  DeadlineHeap<MemberNode> deadlines;
  Pages* pages = nullptr;     // While some members may be on disk (pages.h).
  uint32_t destroyed_to = 0;  // Positions before this one have been freed by destroy_some().
};

class SetMembers {
 public:
  // Reads pass over the members that are due at `now_ms`. Changes find them all.
  explicit SetMembers(Entry* entry, int64_t now_ms = INT64_MIN) : entry_(entry), now_ms_(now_ms) {}

  // An empty set under a name, in no table, made for `expected` members like `first`.
  [[nodiscard]] static Entry* make(int db, std::string_view name, std::string_view first,
                                   size_t expected, const Limits& limits);
  // A small set of all these members, or null when they do not fit into one. `size` is the number
  // of distinct members.
  [[nodiscard]] static Entry* make_of(int db, std::string_view name, Args members,
                                      const Limits& limits, size_t* size);
  // Empty sets in the given encodings; all but the large one adapt to the members added.
  [[nodiscard]] static Entry* make_integers(int db, std::string_view name);
  [[nodiscard]] static Entry* make_packed(int db, std::string_view name);
  [[nodiscard]] static Entry* make_large(int db, std::string_view name);

  [[nodiscard]] Entry* entry() const { return entry_; }
  [[nodiscard]] Encoding encoding() const { return entry_->encoding(); }
  [[nodiscard]] bool is_large() const { return encoding() == Encoding::kLarge; }
  [[nodiscard]] LargeSet& large() const { return *entry_->large<LargeSet>(); }

  // Some member has a deadline.
  [[nodiscard]] bool is_timed() const { return is_large() && large().deadlines.size() != 0; }
  // Takes time in proportion to the members that are due.
  [[nodiscard]] size_t count() const {
    if (is_large())
      return large().members.size() - (is_timed() ? large().deadlines.count_due(now_ms_) : 0);
    const uint8_t* value = entry_->value();
    return encoding() == Encoding::kIntegers ? integer_run::count(value) : packed::count(value);
  }
  [[nodiscard]] bool contains(std::string_view member) const;
  // The same for a member of another set.
  [[nodiscard]] bool contains(const packed::Item& item) const;

  // Perhaps kNoDeadline. Nothing if there is no such member.
  [[nodiscard]] std::optional<int64_t> deadline(std::string_view member) const;
  // The soonest, or kNoDeadline.
  [[nodiscard]] int64_t next_deadline() const;
  // Some member stays until then at least; INT64_MAX: for ever. REQUIRES: is_timed().
  [[nodiscard]] int64_t lasts_until() const;

  // Sets or, with kNoDeadline, removes the deadline of an existing member.
  void set_deadline(std::string_view member, int64_t deadline_ms);
  // True when the member is new.
  bool add(std::string_view member, const Limits& limits);
  bool add(const packed::Item& item, const Limits& limits);
  // True when the member existed.
  bool erase(std::string_view member);
  // Removes a random member of a large set that is neither empty nor timed; calls
  // visit(std::string_view member) before freeing it. `draw` is a function that returns 64 random
  // bits.
  template <class Draw, class Visit>
  void take_random(Draw&& draw, Visit&& visit);
  // Removes the member at `index` of a set that is not large.
  void erase_at(uint32_t index);
  // Makes the set large, ahead of `added` insertions that will not fit.
  void prepare(size_t added, const Limits& limits);
  // Converts a set whose members are all integers to kIntegers, unless it is too large.
  void make_integers_of_other(const Limits& limits);
  // Frees what the set owns outside of the entry, about `budget` members at a time; true when all
  // is freed.
  static bool destroy_some(Entry* entry, size_t budget);

  // Calls visit(const packed::Item&) for each member, until it returns false.
  template <class Visit>
  void for_each(Visit&& visit) const;
  // Visits a stretch as Table::scan does; a small set is visited whole. Returns the next position,
  // or 0 at the end.
  template <class Visit>
  uint64_t scan(uint32_t from, uint32_t wanted, Visit&& visit) const;
  // The member at an index, of a set that is not large. Time is proportional to the index if
  // packed.
  [[nodiscard]] packed::Item at(uint32_t index) const;
  // A random member. It draws again for each that is due.
  template <class Draw>
  [[nodiscard]] packed::Item draw(Draw&& draw) const {
    if (!is_large()) return at(static_cast<uint32_t>(draw() % count()));
    const uint64_t* word = large().members.random(draw);
    while (is_due(word)) word = large().members.random(draw);
    return view(word);
  }

 private:
  [[nodiscard]] static Entry* make_integers_of(int db, std::string_view name, Args members,
                                               size_t* size);
  [[nodiscard]] static Entry* make_packed_of(int db, std::string_view name, Args members,
                                             const Limits& limits, size_t* size);
  [[nodiscard]] static packed::Item view(const uint64_t* word) {
    std::string_view member = Table<MemberTraits>::node(*word)->member();
    return {packed::Item::Kind::kText, member, 0, 0, nullptr};
  }
  [[nodiscard]] static packed::Item view(int64_t integer) {
    return {packed::Item::Kind::kInteger, {}, integer, 0, nullptr};
  }
  [[nodiscard]] bool is_due(const uint64_t* word) const {
    const MemberNode* node = Table<MemberTraits>::node(*word);
    return node->is_timed() && large().deadline_of(node) <= now_ms_;
  }
  [[nodiscard]] bool fits_packed(size_t size, size_t added_bytes, const Limits& limits) const;
  bool add_integer(int64_t value, const Limits& limits);
  void insert_integer(uint32_t index, int64_t value);
  bool add_to_integers(std::string_view member, const Limits& limits);
  bool add_packed(std::string_view member, const Limits& limits);
  bool add_large(std::string_view member);
  void append_packed(const packed::Encoded& item);
  void make_packed_of_integers();
  void make_large_of_small();

  Entry* entry_;
  int64_t now_ms_;
};

template <class Visit>
void SetMembers::for_each(Visit&& visit) const {
  if (is_large()) {
    large().members.for_each(
        [&](uint64_t* word) { return is_due(word) || static_cast<bool>(visit(view(word))); });
    return;
  }
  const uint8_t* value = entry_->value();
  if (encoding() == Encoding::kIntegers) {
    uint32_t width = integer_run::width(value);
    for (uint32_t i = 0, size = integer_run::count(value); i < size; ++i) {
      if (!visit(view(integer_run::read(value, i, width)))) return;
    }
    return;
  }
  for (const uint8_t* at = packed::begin(value); at < packed::end(value);) {
    packed::Item item = packed::read(at);
    at = item.next;
    if (!visit(static_cast<const packed::Item&>(item))) return;
  }
}

template <class Visit>
uint64_t SetMembers::scan(uint32_t from, uint32_t wanted, Visit&& visit) const {
  if (!is_large()) {
    for_each([&](const packed::Item& item) {
      visit(item);
      return true;
    });
    return 0;
  }
  uint64_t next = large().members.scan(from, wanted, [&](uint64_t* word) {
    if (!is_due(word)) visit(view(word));
  });
  return next > UINT32_MAX ? 0 : next;
}

template <class Draw, class Visit>
void SetMembers::take_random(Draw&& draw, Visit&& visit) {
  Table<MemberTraits>& members = large().members;
  uint64_t* word = members.random(draw);
  MemberNode* node = Table<MemberTraits>::node(*word);
  std::string_view member = node->member();
  members.erase(element_position(member), word);
  visit(member);
  memory::release(node);
}

}  // namespace dyno
