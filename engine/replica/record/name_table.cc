// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/record/name_table.h"

#include <algorithm>

#include "engine/keyspace/keyspace.h"
#include "engine/memory/memory.h"

namespace dyno {
namespace {

constexpr size_t kRowBytes = 14;       // Of the table: 10 while it grows, up to 32 as it shrinks.
constexpr uint32_t kStretchRows = 24;  // About as many loads as a processor has under way.

size_t node_bytes(std::string_view name, NameTable::Value value) {
  return varint_bytes(name.size()) + name.size() + value.size();
}

}  // namespace

uint32_t NameTable::Traits::position(const Node* node) {
  return element_position(node->name());
}

NameTable::~NameTable() {
  for_each([](Row row) { memory::release(Nodes::node(*row.word_)); });
  nodes_.release();
}

size_t NameTable::memory_bytes() const {
  return empty() ? 0 : node_bytes_ + std::max(size() * kRowBytes, TableSegment::kGroupBytes);
}

NameTable::Row NameTable::find(std::string_view name) const {
  return Row(empty() ? nullptr : nodes_.find(element_position(name), name));
}

NameTable::Row NameTable::put(Row found, std::string_view name, Value value) {
  if (!found) return Row(nodes_.insert(element_position(name), make_node(name, value)));
  Node* const old = Nodes::node(*found.word_);
  if (memory::usable_bytes(old) == memory::rounded_tight_bytes(node_bytes(name, value))) {
    std::ranges::copy(value, const_cast<uint8_t*>(old->value()));
    return found;
  }
  Nodes::set_node(found.word_, make_node(name, value));
  release(old);
  return found;
}

void NameTable::erase(Row row) {
  Node* const node = Nodes::node(*row.word_);
  nodes_.erase(Traits::position(node), row.word_);
  release(node);
  if (empty()) next_ = 0;
}

uint32_t NameTable::leave_thin_spans(uint32_t from) {
  return static_cast<uint32_t>(nodes_.leave_thin_spans(from, kStretchRows, [](Node*) {}));
}

NameTable::Node* NameTable::make_node(std::string_view name, Value value) {
  void* const node = memory::allocate_tight(node_bytes(name, value));
  node_bytes_ += memory::usable_bytes(node);
  auto* const text =
      reinterpret_cast<char*>(write_varint(static_cast<uint8_t*>(node), name.size()));
  std::ranges::copy(value, reinterpret_cast<uint8_t*>(text + name.copy(text, name.size())));
  return static_cast<Node*>(node);
}

void NameTable::release(Node* node) {
  node_bytes_ -= memory::usable_bytes(node);
  memory::release(node);
}

void NameTable::take_stretch(std::vector<const Node*>* stretch) {
  stretch->clear();
  stretch->reserve(std::min<size_t>(size(), 2 * kStretchRows));
  next_ = scan(next_, kStretchRows, [&](Row row) {
    __builtin_prefetch(&*row);
    stretch->push_back(&*row);
  });
}

}  // namespace dyno
