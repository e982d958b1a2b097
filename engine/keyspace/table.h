// SPDX-License-Identifier: Apache-2.0
//
// The hash table for a slot's keys, and for the elements of large hashes, sets and sorted sets.
//
// A table places nodes (owned by the caller, aligned to 4) by a 32-bit hash, its *position*.
//
//   table     := segment | directory of segments, chosen by the position's leading bits
//   segment   := groups of 64 bytes, one cache line each, 1 to 128 of them in any number
//   group     := 8 words, used ones first
//   word      := tag:16 pointer:46 flags:2        zero when free
//
// The tag is the 16 position bits that follow the segment's prefix. A node's home group is
// tag * groups / 65536, so nodes lie in the order of their positions; one whose home is full goes
// to the next group. It follows that:
//  - growing a segment moves words without touching a node, in steps of an eighth, so that tables
//    stay 80 to 90 percent full (about 9.4 bytes per node) and no step costs more than
//    microseconds;
//  - a segment of 128 groups splits in two (extendible hashing, Fagin 1979), touching its 900
//    nodes; no insertion ever costs more than that, whatever the size of the table;
//  - the two halves merge again when few nodes are left, without touching one;
//  - a scan's cursor is a position: however the table changes in between, the scan sees every node
//    that stays, and none twice.
//
// Not thread-safe: the slot's lock guards it. Traits gives:
//   Node, Key; static bool equal(const Node*, const Key&); static uint32_t position(const Node*)
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <new>
#if defined(__SSE2__)
#include <emmintrin.h>
#endif

#include "engine/memory/memory.h"
#include "protocol/check.h"

namespace dyno {

// The parts that do not depend on the type of the nodes.
class TableSegment {
 public:
  static constexpr uint32_t kGroupWords = 8;
  static constexpr size_t kGroupBytes = kGroupWords * sizeof(uint64_t);
  static constexpr uint32_t kGroupsMax = 128;
  static constexpr uint64_t kPointerMask = 0x0000'ffff'ffff'fffc;
  static constexpr uint64_t kFlagsMask = 3;

  uint64_t* words = nullptr;
  uint32_t count = 0;
  // At kDepthMax a segment cannot split, so `groups` grows far beyond kGroupsMax if somebody finds
  // keys whose positions begin alike.
  uint32_t groups : 24 = 0;
  uint32_t depth : 8 = 0;  // Leading position bits that all nodes here share.

  [[nodiscard]] static void* pointer(uint64_t word) {
    return reinterpret_cast<void*>(word & kPointerMask);
  }
  [[nodiscard]] static uint32_t tag(uint64_t word) { return static_cast<uint32_t>(word >> 48); }
  [[nodiscard]] uint32_t tag_of(uint32_t position) const { return (position << depth) >> 16; }
  [[nodiscard]] uint32_t home(uint32_t tag) const {
    return static_cast<uint32_t>((uint64_t{tag} * groups) >> 16);
  }
  [[nodiscard]] uint64_t* group(uint32_t index) const { return words + index * kGroupWords; }
  [[nodiscard]] uint32_t next_group(uint32_t index) const {
    return index + 1 == groups ? 0 : index + 1;
  }
  [[nodiscard]] static bool is_full(const uint64_t* group) { return group[kGroupWords - 1] != 0; }
  // Nodes that fit before the segment grows: nine tenths, which always leaves a group with room.
  [[nodiscard]] uint32_t room() const { return groups * kGroupWords * 9 / 10; }

  // The home group and the next: in tables as full as these, many searches go on there.
  [[gnu::always_inline]] void prefetch(uint32_t position) const {
    if (words == nullptr) return;
    const uint32_t index = home(tag_of(position));
    __builtin_prefetch(group(index));
    __builtin_prefetch(group(next_group(index)));
  }

  // Bit 8 * i + 7 is set for each word i of the group whose tag is `tag`.
  [[nodiscard]] static uint64_t match(const uint64_t* group, uint32_t tag);

  // Puts a word where there is room, and returns its place; the caller has checked room().
  uint64_t* place(uint64_t word);
  // Removes the word at `at` and keeps every remaining node findable.
  void remove(uint64_t* at);
  void resize(uint32_t new_groups);
  // Makes room for one more node.
  void grow();
  // Gives memory back when less than a quarter full.
  void shrink();
  // Becomes the segment that has split into this one and `upper`, which is left without words.
  void merge(TableSegment& upper);
  void release_words();
};

template <class Traits>
class Table {
 public:
  using Node = typename Traits::Node;
  using Key = typename Traits::Key;

  Table() = default;
  Table(const Table&) = delete;
  Table& operator=(const Table&) = delete;

  [[nodiscard]] uint32_t size() const { return root_.count; }
  [[nodiscard]] bool empty() const { return root_.count == 0; }

  // The word that holds the node with this key, or null. Stays valid until the next insertion or
  // removal; set_node() and set_flags() change it in place.
  [[nodiscard]] uint64_t* find(uint32_t position, const Key& key) const {
    const TableSegment& segment = segment_for(position);
    if (segment.groups == 0) return nullptr;
    uint32_t tag = segment.tag_of(position);
    uint32_t index = segment.home(tag);
    for (;;) {
      uint64_t* group = segment.group(index);
      for (uint64_t hits = TableSegment::match(group, tag); hits != 0; hits &= hits - 1) {
        uint64_t* word = group + (__builtin_ctzll(hits) >> 3);
        if (*word != 0 && Traits::equal(node(*word), key)) [[likely]]
          return word;
      }
      if (!TableSegment::is_full(group)) return nullptr;
      index = segment.next_group(index);
    }
  }

  // Prefetch the lines that find() reads first, and then the node that matches. Always inlined,
  // because gcc assumes that a function that only prefetches has no effect, and drops it.
  //
  // The first may be called without the slot's lock: it reads the table's own fields, which a
  // writer may be changing at that moment, and only computes an address from them. It does nothing
  // and returns false when the table is a directory, which may be followed only under the lock. The
  // read is hidden from the thread sanitizer, which would report it.
  [[gnu::always_inline]] bool prefetch_group_unlocked([[maybe_unused]] uint32_t position) const {
#if !defined(__SANITIZE_THREAD__)
    if (is_directory()) return false;
    root_.prefetch(position);
#endif
    return true;
  }
  [[gnu::always_inline]] void prefetch_group(uint32_t position) const {
    segment_for(position).prefetch(position);
  }
  [[gnu::always_inline]] void prefetch_node(uint32_t position) const {
    const TableSegment& segment = segment_for(position);
    if (segment.groups == 0) return;
    uint32_t tag = segment.tag_of(position);
    const uint64_t* group = segment.group(segment.home(tag));
    uint64_t hits = TableSegment::match(group, tag);
    if (hits == 0 && TableSegment::is_full(group)) {
      group = segment.group(segment.next_group(segment.home(tag)));
      hits = TableSegment::match(group, tag);
    }
    if (hits == 0) return;
    const char* node =
        static_cast<const char*>(TableSegment::pointer(group[__builtin_ctzll(hits) >> 3]));
    if (node == nullptr) return;
    // A small node often straddles two lines, and its value lies in the second.
    __builtin_prefetch(node);
    __builtin_prefetch(node + kPrefetchedBytes);
  }

  // The caller knows that no node has this key. Returns the node's word.
  uint64_t* insert(uint32_t position, Node* added, uint64_t flags = 0) {
    TableSegment* segment = &segment_for(position);
    while (segment->count + 1 > segment->room()) {
      if (segment->groups >= TableSegment::kGroupsMax && segment->depth < kDepthMax) {
        split(position);
        segment = &segment_for(position);
      } else {
        segment->grow();
      }
    }
    uint64_t* word = segment->place(make_word(segment->tag_of(position), added, flags));
    ++segment->count;
    if (is_directory()) ++root_.count;
    return word;
  }

  // `word` is what find() returned for a node at `position`.
  void erase(uint32_t position, uint64_t* word) {
    TableSegment& segment = segment_for(position);
    segment.remove(word);
    --segment.count;
    segment.shrink();
    if (!is_directory()) return;
    --root_.count;
    if (segment.count <= kMergedNodesMax) merge(position);
  }

  [[nodiscard]] static Node* node(uint64_t word) {
    return static_cast<Node*>(TableSegment::pointer(word));
  }
  [[nodiscard]] static uint64_t flags(uint64_t word) {
    return word & TableSegment::kFlagsMask;
  }
  // Puts another node with the same key in its place.
  static void set_node(uint64_t* word, Node* moved) {
    *word = (*word & ~TableSegment::kPointerMask) | reinterpret_cast<uint64_t>(moved);
  }
  static void set_flags(uint64_t* word, uint64_t flags) {
    *word = (*word & ~TableSegment::kFlagsMask) | flags;
  }

  // Calls visit(uint64_t* word) for every node; stops early when it returns false. The table is not
  // to change meanwhile.
  template <class Visit>
  bool for_each(Visit&& visit) const {
    return for_each_segment([&](TableSegment& segment) {
      for (uint64_t* word = segment.words; word != segment.words + segment.groups * 8; ++word) {
        if (*word != 0 && !visit(word)) return false;
      }
      return true;
    });
  }

  // Visits the nodes of a stretch of positions that begins at `from` and holds about `wanted`
  // nodes, but at least one group's, so that a scan always moves on. Returns where the next stretch
  // begins; 2^32 when there is none.
  template <class Visit>
  uint64_t scan(uint32_t from, uint32_t wanted, Visit&& visit) const {
    const TableSegment& segment = segment_for(from);
    uint64_t base =
        segment.depth == 0 ? 0 : uint64_t{from >> (32 - segment.depth)} << (32 - segment.depth);
    uint64_t end = base + (uint64_t{1} << (32 - segment.depth));
    if (segment.groups == 0) return end;
    uint32_t first_tag = segment.tag_of(from);
    // A cursor from before a merge may lie between nodes that have the same tag now.
    const bool parts_tag = static_cast<uint16_t>(from << segment.depth) != 0;
    uint32_t first = segment.home(first_tag);
    uint32_t stretch = wanted < 7 ? 1 : wanted / 7 + 1;
    uint32_t last = stretch > segment.groups - first ? segment.groups : first + stretch;
    // A displaced node lies behind its home, with only full groups between.
    uint32_t index = first;
    for (uint32_t walked = 0; walked < segment.groups; ++walked) {
      uint64_t* group = segment.group(index);
      for (uint32_t i = 0; i < 8 && group[i] != 0; ++i) {
        uint32_t tag = TableSegment::tag(group[i]);
        uint32_t home = segment.home(tag);
        if (tag < first_tag || home < first || home >= last) continue;
        if (parts_tag && tag == first_tag && Traits::position(node(group[i])) < from) continue;
        visit(group + i);
      }
      if (first + walked + 1 >= last && !TableSegment::is_full(group)) break;
      index = segment.next_group(index);
    }
    if (last == segment.groups) return end;
    uint64_t next_tag = ((uint64_t{last} << 16) + segment.groups - 1) / segment.groups;
    return base + ((next_tag << 16) >> segment.depth);
  }

  // A random word; null when the table is empty. `draw` is a function that returns 64 fresh random
  // bits.
  template <class Draw>
  [[nodiscard]] uint64_t* random(Draw&& draw) const {
    return random_among(size(), draw);
  }
  // The same, and as fair if the nodes crowd into some stretches of positions. Takes as many draws
  // as the table could hold nodes for each one that it has.
  template <class Draw>
  [[nodiscard]] uint64_t* random_of_uneven(Draw&& draw) const {
    constexpr uint32_t kWordsMax = TableSegment::kGroupsMax * TableSegment::kGroupWords;
    return random_among(is_directory() ? kWordsMax << directory()->depth : size(), draw);
  }

  // Takes over everything that `other` holds; this table is empty before.
  void steal(Table& other) {
    DYNO_CHECK(root_.words == nullptr);
    root_ = other.root_;
    other.root_ = TableSegment();
  }
  // As scan(), but moves that stretch of the table and its nodes out of spans that are to be
  // emptied (memory.h), and calls visit(Node*) with each node's present address. Invalidates
  // pointers to words.
  template <class Visit>
  uint64_t leave_thin_spans(uint32_t from, uint32_t wanted, Visit&& visit) {
    move_segment(from);
    return scan(from, wanted, [&](uint64_t* word) {
      set_node(word, memory::out_of_thin_span(node(*word)));
      visit(node(*word));
    });
  }
  // The same without the nodes, for a whole segment. Returns where the next one begins, or 2^32.
  uint64_t move_segment(uint32_t position) {
    TableSegment* segment = &segment_for(position);
    if (is_directory()) {
      root_.words = memory::out_of_thin_span(root_.words);
      if (memory::in_thin_span(segment)) {
        segment = static_cast<TableSegment*>(memory::move(segment));
        Directory* d = directory();
        const uint32_t span = 1u << (d->depth - segment->depth);
        std::fill_n(d->segments + ((position >> (32 - d->depth)) & ~(span - 1)), span, segment);
      }
    }
    segment->words = memory::out_of_thin_span(segment->words);
    return (position | ((uint64_t{1} << (32 - segment->depth)) - 1)) + 1;
  }
  // Frees the table's own memory, not the nodes.
  void release() {
    if (is_directory()) {
      Directory* directory = this->directory();
      for (uint32_t i = 0; i < directory->size();) {
        TableSegment* segment = directory->segments[i];
        i += 1u << (directory->depth - segment->depth);
        segment->release_words();
        memory::release(segment);
      }
      memory::release(directory);
    } else {
      root_.release_words();
    }
    root_ = TableSegment();
  }

  // Bytes of the table without its nodes.
  [[nodiscard]] size_t memory_bytes() const {
    size_t bytes = is_directory() ? memory::usable_bytes(directory()) : 0;
    for_each_segment([&](TableSegment& segment) {
      if (segment.words != nullptr) bytes += memory::usable_bytes(segment.words);
      if (is_directory()) bytes += sizeof(TableSegment);
      return true;
    });
    return bytes;
  }

 private:
  static constexpr uint8_t kDepthMax = 16;
  static constexpr uint32_t kMergedNodesMax = 230;  // A quarter of those at which a segment splits.
  static constexpr size_t kPrefetchedBytes = 48;
  static constexpr uint8_t kDirectoryMark = 255;

  struct Directory {
    uint8_t depth;
    TableSegment* segments[1];
    [[nodiscard]] uint32_t size() const { return 1u << depth; }
    static Directory* make(uint8_t depth) {
      auto* made = static_cast<Directory*>(
          memory::allocate(offsetof(Directory, segments) + (sizeof(TableSegment*) << depth)));
      made->depth = depth;
      return made;
    }
  };

  [[nodiscard]] bool is_directory() const {
    return root_.depth == kDirectoryMark;
  }
  [[nodiscard]] Directory* directory() const {
    return reinterpret_cast<Directory*>(root_.words);
  }
  [[nodiscard]] TableSegment& segment_for(uint32_t position) const {
    if (!is_directory()) [[likely]]
      return const_cast<TableSegment&>(root_);
    Directory* d = directory();
    return *d->segments[position >> (32 - d->depth)];
  }
  // Draws as if there were so many `places`, spread evenly over the positions.
  template <class Draw>
  [[nodiscard]] uint64_t* random_among(uint32_t places, Draw& draw) const {
    if (empty()) return nullptr;
    for (;;) {
      uint64_t bits = draw();
      const TableSegment& segment = segment_for(static_cast<uint32_t>(bits));
      if (segment.count == 0) continue;
      // A few nodes in a wide segment must not get all the draws that fall there.
      const uint32_t words = segment.groups * TableSegment::kGroupWords;
      const uint64_t index = ((bits >> 32) * std::max(words, places >> segment.depth)) >> 32;
      if (index < words && segment.words[index] != 0) return segment.words + index;
    }
  }
  [[nodiscard]] static uint64_t make_word(uint32_t tag, Node* node, uint64_t flags) {
    return (uint64_t{tag} << 48) | reinterpret_cast<uint64_t>(node) | flags;
  }

  template <class Visit>
  bool for_each_segment(Visit&& visit) const {
    if (!is_directory()) return visit(const_cast<TableSegment&>(root_));
    Directory* d = directory();
    for (uint32_t i = 0; i < d->size();) {
      TableSegment* segment = d->segments[i];
      i += 1u << (d->depth - segment->depth);
      if (!visit(*segment)) return false;
    }
    return true;
  }

  void become_directory() {
    Directory* d = Directory::make(1);
    auto* only = new (memory::allocate(sizeof(TableSegment))) TableSegment(root_);
    // A directory has at least one bit; both halves are the old root until it splits.
    d->segments[0] = d->segments[1] = only;
    root_.words = reinterpret_cast<uint64_t*>(d);
    root_.groups = 1;
    root_.depth = kDirectoryMark;
  }

  void split(uint32_t position) {
    if (!is_directory()) become_directory();
    Directory* d = directory();
    TableSegment* old = d->segments[position >> (32 - d->depth)];
    if (old->depth == d->depth) {
      Directory* wider = Directory::make(static_cast<uint8_t>(d->depth + 1));
      for (uint32_t i = 0; i < wider->size(); ++i) wider->segments[i] = d->segments[i / 2];
      memory::release(d);
      d = wider;
      root_.words = reinterpret_cast<uint64_t*>(d);
    }
    TableSegment* halves[2];
    for (auto& half : halves) {
      half = new (memory::allocate(sizeof(TableSegment))) TableSegment;
      half->depth = old->depth + 1;
      half->resize(TableSegment::kGroupsMax * 5 / 8);
    }
    for (uint64_t* word = old->words; word != old->words + old->groups * 8; ++word) {
      if (*word != 0) __builtin_prefetch(node(*word));
    }
    for (uint64_t* word = old->words; word != old->words + old->groups * 8; ++word) {
      if (*word == 0) continue;
      uint32_t at = Traits::position(node(*word));
      TableSegment* half = halves[(at >> (31 - old->depth)) & 1];
      if (half->count + 1 > half->room()) half->grow();
      half->place(make_word(half->tag_of(at), node(*word), flags(*word)));
      ++half->count;
    }
    uint32_t span = 1u << (d->depth - old->depth);
    uint32_t first = (position >> (32 - d->depth)) & ~(span - 1);
    for (uint32_t i = 0; i < span; ++i) d->segments[first + i] = halves[i >= span / 2];
    old->release_words();
    memory::release(old);
  }

  // The directory keeps its width until one segment is left.
  [[gnu::noinline]] void merge(uint32_t position) {
    Directory* d = directory();
    for (uint32_t depth = segment_for(position).depth; depth > 0; --depth) {
      const uint32_t half = 1u << (d->depth - depth);
      TableSegment** places = d->segments + ((position >> (32 - d->depth)) & ~(2 * half - 1));
      TableSegment* lower = places[0];
      TableSegment* upper = places[half];
      if (lower->depth != upper->depth || lower->count + upper->count > kMergedNodesMax) return;
      lower->merge(*upper);
      memory::release(upper);
      std::fill_n(places + half, half, lower);
    }
    root_ = *d->segments[0];
    memory::release(d->segments[0]);
    memory::release(d);
  }

  // A directory is kept as a root whose words point to it and whose count is the sum of all.
  TableSegment root_;
};

inline uint64_t TableSegment::match(const uint64_t* group, uint32_t tag) {
  uint64_t hits = 0;
#if defined(__SSE2__)
  __m128i wanted = _mm_set1_epi16(static_cast<short>(tag));
  for (int i = 0; i < 4; ++i) {
    __m128i pair = _mm_load_si128(reinterpret_cast<const __m128i*>(group) + i);
    auto bytes = static_cast<uint64_t>(_mm_movemask_epi8(_mm_cmpeq_epi16(pair, wanted)) & 0x8080);
    hits |= bytes << (16 * i);
  }
#else
  for (int i = 0; i < 8; ++i) hits |= uint64_t{(group[i] >> 48) == tag} << (8 * i + 7);
#endif
  return hits;
}

}  // namespace dyno
