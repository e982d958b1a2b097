// SPDX-License-Identifier: Apache-2.0
//
// An ordered map from 64-bit indexes to words other than 0: an array-mapped trie (Bagwell 2000)
// with compressed paths. A node branches on six bits of the index, and has slots only for the
// branches that exist. A run of indexes takes a little over 8 bytes each, and a lone index 32.
//
// Not thread-safe.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace dyno::sparse {

// Both ends are included. With from > to, it runs backwards.
struct Span {
  uint64_t from = 0;
  uint64_t to = UINT64_MAX;
};

class WordTrie {
 public:
  // Indexes that share a leaf.
  static constexpr uint32_t kFanout = 64;

  WordTrie() = default;
  WordTrie(const WordTrie&) = delete;
  WordTrie& operator=(const WordTrie&) = delete;
  ~WordTrie() { (void)destroy_some(SIZE_MAX, nullptr); }

  [[nodiscard]] size_t size() const { return size_; }
  [[nodiscard]] size_t leaves() const { return leaves_; }
  [[nodiscard]] size_t inner_nodes() const { return inner_nodes_; }
  [[nodiscard]] size_t memory_bytes() const { return bytes_; }

  // 0 if the index has no word.
  [[nodiscard]] uint64_t find(uint64_t index) const {
    for (const Node* node = root_; node != nullptr && node->has(index);) {
      const Slot slot = node->slots()[node->rank(node->digit(index))];
      if (node->is_leaf()) return slot.word;
      node = slot.child;
    }
    return 0;
  }
  // The first index of the span that has a word.
  [[nodiscard]] std::optional<uint64_t> first_in(Span span) const;
  // Calls visit(index, word) in the span's order until that returns false. It must change nothing.
  template <class Visit>
  void scan(Span span, Visit&& visit) const {
    if (root_ == nullptr) return;
    span.from <= span.to ? walk<false>(*root_, span.from, span.to, visit)
                         : walk<true>(*root_, span.to, span.from, visit);
  }

  // Returns what the index had. The word 0 removes it.
  uint64_t exchange(uint64_t index, uint64_t word) {
    return word != 0 ? put(index, word) : remove(index);
  }
  // Frees at least one leaf and about `budget` words, which it passes to `release` unless that is
  // null. True when nothing is left. Afterwards, no other function may be called.
  [[nodiscard]] bool destroy_some(size_t budget, void (*release)(uint64_t word));

 private:
  struct Node;
  union Slot {
    uint64_t word;
    Node* child;
  };
  // It is followed by its slots, with room for a power of two.
  struct Node {
    uint64_t head;  // Its lowest index. The low six bits are the position of its digit.
    uint64_t mask;  // The digits that have slots: one or more in a leaf, else two or more.

    [[nodiscard]] Slot* slots() { return reinterpret_cast<Slot*>(this + 1); }
    [[nodiscard]] const Slot* slots() const { return reinterpret_cast<const Slot*>(this + 1); }
    [[nodiscard]] uint32_t shift() const { return head % kFanout; }
    [[nodiscard]] bool is_leaf() const { return shift() == 0; }
    [[nodiscard]] uint64_t lowest() const { return head - shift(); }
    [[nodiscard]] uint64_t highest() const { return head | ((uint64_t{kFanout} << shift()) - 1); }
    [[nodiscard]] bool covers(uint64_t index) const { return (index ^ head) >> shift() < kFanout; }
    [[nodiscard]] uint32_t digit(uint64_t index) const { return (index >> shift()) % kFanout; }
    [[nodiscard]] bool has(uint64_t index) const {
      return covers(index) && (mask >> digit(index) & 1) != 0;
    }
    [[nodiscard]] uint32_t count() const { return static_cast<uint32_t>(std::popcount(mask)); }
    // The slots before that of the digit. Arrays without holes need no counting.
    [[nodiscard]] uint32_t rank(uint32_t of) const {
      const uint64_t holes = ~mask & ((uint64_t{1} << of) - 1);
      return holes == 0 ? of : of - static_cast<uint32_t>(std::popcount(holes));
    }
  };

  template <bool kBackwards, class Visit>
  static bool walk(const Node& node, uint64_t low, uint64_t high, Visit& visit) {
    if (node.highest() < low || node.lowest() > high) return true;
    uint64_t left = node.mask;
    if (low > node.lowest()) left &= UINT64_MAX << node.digit(low);
    if (high < node.highest()) left &= UINT64_MAX >> (kFanout - 1 - node.digit(high));
    const auto next = [&left] {
      return static_cast<uint32_t>(kBackwards ? 63 - std::countl_zero(left)
                                              : std::countr_zero(left));
    };
    if (left == 0) return true;
    const bool is_leaf = node.is_leaf();
    for (uint32_t at = node.rank(next()); left != 0; kBackwards ? --at : ++at) {
      const uint32_t digit = next();
      left ^= uint64_t{1} << digit;
      const Slot slot = node.slots()[at];
      const bool goes_on = is_leaf ? visit(node.head + digit, slot.word)
                                   : walk<kBackwards>(*slot.child, low, high, visit);
      if (!goes_on) return false;
    }
    return true;
  }

  uint64_t put(uint64_t index, uint64_t word);
  uint64_t remove(uint64_t index);
  // With one slot.
  Node* make_node(uint64_t index, uint32_t shift, Slot slot);
  void free_node(Node* node);
  // These return where the node is afterwards.
  Node* add_slot(Node* node, uint32_t digit, Slot slot);
  Node* drop_slot(Node* node, uint32_t digit);
  Node* resize(Node* node, uint32_t old_slots, uint32_t slots);
  static bool destroy_some(Node* node, size_t* budget, void (*release)(uint64_t word));

  Node* root_ = nullptr;
  size_t size_ = 0;
  size_t bytes_ = 0;
  uint32_t leaves_ = 0;
  uint32_t inner_nodes_ = 0;
};

}  // namespace dyno::sparse
