// SPDX-License-Identifier: Apache-2.0
//
// A hash table from the names of elements to a few bytes each: what a key's record keeps of
// elements that its value need not have, such as tombstones and counters.
//
//   node := name_size:varint name value          the value tells its own size
//
// A row takes its node and some ten bytes (engine/keyspace/table.h). Rows have no order, but a scan
// or a round meets each one once that is there throughout.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "engine/keyspace/entry.h"
#include "engine/keyspace/table.h"

namespace dyno {

// Not thread-safe.
class NameTable {
 public:
  using Value = std::span<const uint8_t>;

  // The object is its bytes. It stays where it is until its row is put, erased or compacted.
  struct Node {
    [[nodiscard]] std::string_view name() const {
      uint64_t size;
      const uint8_t* at = read_varint(reinterpret_cast<const uint8_t*>(this), &size);
      return {reinterpret_cast<const char*>(at), size};
    }
    [[nodiscard]] const uint8_t* value() const {
      return reinterpret_cast<const uint8_t*>(name().data() + name().size());
    }
  };

  // A node, and two bits that can be read without touching it. Valid until rows come or go.
  class Row {
   public:
    explicit operator bool() const { return word_ != nullptr; }
    const Node& operator*() const { return *Nodes::node(*word_); }
    const Node* operator->() const { return Nodes::node(*word_); }
    [[nodiscard]] uint64_t flags() const { return Nodes::flags(*word_); }
    void set_flags(uint64_t flags) { Nodes::set_flags(word_, flags); }

   private:
    friend class NameTable;
    explicit Row(uint64_t* word) : word_(word) {}

    uint64_t* word_;
  };

  NameTable() = default;
  ~NameTable();
  NameTable(const NameTable&) = delete;
  NameTable& operator=(const NameTable&) = delete;

  [[nodiscard]] size_t size() const { return nodes_.size(); }
  [[nodiscard]] bool empty() const { return nodes_.empty(); }
  // Exact for the nodes, and an average for the table. O(1).
  [[nodiscard]] size_t memory_bytes() const;

  [[nodiscard]] Row find(std::string_view name) const;
  // What find() reads for a name with this element_position(), in two steps. Inlined: see table.h.
  [[gnu::always_inline]] void prefetch_group(uint32_t position) const {
    nodes_.prefetch_group(position);
  }
  [[gnu::always_inline]] void prefetch_node(uint32_t position) const {
    nodes_.prefetch_node(position);
  }
  // `found` is what find(name) returns.
  Row put(Row found, std::string_view name, Value value);
  void erase(Row row);

  // Calls visit(Row) for all. It must neither add nor erase rows.
  template <class Visit>
  void for_each(Visit&& visit) const {
    nodes_.for_each([&](uint64_t* word) {
      visit(Row(word));
      return true;
    });
  }
  // The same for a stretch, as Table::scan(). Returns the next position, or 0 at the end.
  template <class Visit>
  uint32_t scan(uint32_t from, uint32_t wanted, Visit&& visit) const {
    if (empty()) return 0;
    return static_cast<uint32_t>(nodes_.scan(from, wanted, [&](uint64_t* at) { visit(Row(at)); }));
  }

  // Moves a stretch out of thin spans (memory.h). Positions are those of scan().
  uint32_t leave_thin_spans(uint32_t from);

  // Goes round in steps, so that nobody waits for a million rows: calls visit(const Node&) for
  // about `wanted` more, or for all if there are no more than that. visit() may put or erase
  // that row, but no other. Returns true at the end of the round, which the last row that is
  // erased ends, too.
  template <class Visit>
  bool visit_next(size_t wanted, Visit&& visit) {
    if (wanted >= size()) {
      next_ = 0;
      wanted = SIZE_MAX;
    }
    std::vector<const Node*> stretch;
    size_t visited = 0;
    do {
      take_stretch(&stretch);
      for (const Node* node : stretch) visit(*node);
      visited += stretch.size();
    } while (next_ != 0 && visited < wanted);
    return is_between_rounds();
  }
  [[nodiscard]] bool is_between_rounds() const { return next_ == 0; }

 private:
  struct Traits {
    using Node = NameTable::Node;
    using Key = std::string_view;
    [[nodiscard]] static bool equal(const Node* node, Key name) { return node->name() == name; }
    [[nodiscard]] static uint32_t position(const Node* node);
  };
  using Nodes = Table<Traits>;

  [[nodiscard]] Node* make_node(std::string_view name, Value value);
  void release(Node* node);
  // The next few nodes of the round, prefetched.
  void take_stretch(std::vector<const Node*>* stretch);

  Nodes nodes_;
  size_t node_bytes_ = 0;
  uint32_t next_ = 0;  // Where the round goes on.
};

}  // namespace dyno
