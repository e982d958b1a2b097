// SPDX-License-Identifier: Apache-2.0
#include "engine/types/sparse/word_trie.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "engine/memory/memory.h"

namespace dyno::sparse {
namespace {

constexpr uint32_t kDigitBits = 6;

size_t node_bytes(uint32_t slots) {
  return (2 + size_t{slots}) * sizeof(uint64_t);
}

}  // namespace

std::optional<uint64_t> WordTrie::first_in(Span span) const {
  std::optional<uint64_t> first;
  scan(span, [&first](uint64_t index, uint64_t) {
    first = index;
    return false;
  });
  return first;
}

uint64_t WordTrie::put(uint64_t index, uint64_t word) {
  Node** link = &root_;
  while (*link != nullptr && (*link)->has(index)) {
    Node& node = **link;
    Slot& slot = node.slots()[node.rank(node.digit(index))];
    if (node.is_leaf()) return std::exchange(slot.word, word);
    link = &slot.child;
  }
  ++size_;
  Node* node = *link;
  if (node == nullptr) {
    *link = make_node(index, 0, {.word = word});
    return 0;
  }
  if (!node->covers(index)) {
    const auto differing_bit = static_cast<uint32_t>(63 - std::countl_zero(index ^ node->head));
    node = make_node(node->lowest(), differing_bit / kDigitBits * kDigitBits, {.child = node});
  }
  Slot slot{.word = word};
  if (!node->is_leaf()) slot.child = make_node(index, 0, slot);
  *link = add_slot(node, node->digit(index), slot);
  return 0;
}

uint64_t WordTrie::remove(uint64_t index) {
  Node** parent = nullptr;
  Node** link = &root_;
  for (;;) {
    Node* node = *link;
    if (node == nullptr || !node->has(index)) return 0;
    if (node->is_leaf()) break;
    parent = std::exchange(link, &node->slots()[node->rank(node->digit(index))].child);
  }
  Node* leaf = *link;
  const uint64_t word = leaf->slots()[leaf->rank(leaf->digit(index))].word;
  --size_;
  if (leaf->count() > 1) {
    *link = drop_slot(leaf, leaf->digit(index));
    return word;
  }
  free_node(leaf);
  *link = nullptr;
  if (parent == nullptr) return word;
  Node* inner = drop_slot(*parent, (*parent)->digit(index));
  *parent = inner;
  if (inner->count() == 1) {
    *parent = inner->slots()[0].child;
    free_node(inner);
  }
  return word;
}

WordTrie::Node* WordTrie::make_node(uint64_t index, uint32_t shift, Slot slot) {
  auto* node = static_cast<Node*>(memory::allocate(node_bytes(1)));
  node->head = (index & ~((uint64_t{kFanout} << shift) - 1)) | shift;
  node->mask = uint64_t{1} << node->digit(index);
  node->slots()[0] = slot;
  bytes_ += memory::rounded_bytes(node_bytes(1));
  ++(shift == 0 ? leaves_ : inner_nodes_);
  return node;
}

// REQUIRES: it has one slot.
void WordTrie::free_node(Node* node) {
  bytes_ -= memory::rounded_bytes(node_bytes(1));
  --(node->is_leaf() ? leaves_ : inner_nodes_);
  memory::release(node);
}

WordTrie::Node* WordTrie::add_slot(Node* node, uint32_t digit, Slot slot) {
  const uint32_t count = node->count();
  if (std::has_single_bit(count)) node = resize(node, count, 2 * count);
  const uint32_t at = node->rank(digit);
  std::copy_backward(node->slots() + at, node->slots() + count, node->slots() + count + 1);
  node->slots()[at] = slot;
  node->mask |= uint64_t{1} << digit;
  return node;
}

WordTrie::Node* WordTrie::drop_slot(Node* node, uint32_t digit) {
  const uint32_t count = node->count() - 1;
  const uint32_t at = node->rank(digit);
  std::copy(node->slots() + at + 1, node->slots() + count + 1, node->slots() + at);
  node->mask ^= uint64_t{1} << digit;
  return std::has_single_bit(count) ? resize(node, 2 * count, count) : node;
}

WordTrie::Node* WordTrie::resize(Node* node, uint32_t old_slots, uint32_t slots) {
  void* fresh = memory::allocate(node_bytes(slots));
  std::memcpy(fresh, node, node_bytes(std::min(old_slots, slots)));
  memory::release(node);
  bytes_ += memory::rounded_bytes(node_bytes(slots));
  bytes_ -= memory::rounded_bytes(node_bytes(old_slots));
  return static_cast<Node*>(fresh);
}

bool WordTrie::destroy_some(size_t budget, void (*release)(uint64_t word)) {
  budget = std::max<size_t>(budget, 1);
  if (root_ != nullptr && destroy_some(root_, &budget, release)) root_ = nullptr;
  return root_ == nullptr;
}

// Children go from the last one on, so that the others stay in their slots.
bool WordTrie::destroy_some(Node* node, size_t* budget, void (*release)(uint64_t word)) {
  uint32_t count = node->count();
  if (node->is_leaf()) {
    for (uint32_t i = 0; release != nullptr && i < count; ++i) release(node->slots()[i].word);
    *budget -= std::min<size_t>(*budget, count);
  } else {
    for (; count > 0; --count) {
      if (*budget == 0 || !destroy_some(node->slots()[count - 1].child, budget, release)) {
        return false;
      }
      node->mask ^= std::bit_floor(node->mask);
    }
  }
  memory::release(node);
  return true;
}

}  // namespace dyno::sparse
