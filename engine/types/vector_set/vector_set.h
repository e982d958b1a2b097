// SPDX-License-Identifier: Apache-2.0
//
// A set of named vectors with attributes. The elements are its value. The graph only finds them
// sooner, and differs between replicas: a small set has none, and in a large one, new elements wait
// for their links while searches scan them.
//
// Not thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/keyspace/table.h"
#include "engine/memory/containers.h"
#include "engine/types/vector_set/filter.h"
#include "engine/types/vector_set/rows.h"
#include "engine/vectors/graph_index.h"

namespace dyno::vector_set {

class Element {
 public:
  explicit Element(std::string_view name) : name_(name) {}

  [[nodiscard]] std::string_view name() const { return name_; }
  // Any bytes; empty if it has none.
  [[nodiscard]] std::string_view attributes() const { return {texts_.data(), attribute_bytes_}; }
  [[nodiscard]] DocId doc() const { return doc_; }

 private:
  friend class VectorSet;

  memory::Text name_;
  // The attributes, and then their packed form if they are a JSON object: filters parse nothing.
  mutable memory::Text texts_;
  mutable uint32_t attribute_bytes_ = 0;
  mutable DocId doc_ = 0;
  mutable float norm_ = 0;
  mutable float range_ = 0;
};

struct Search {
  size_t count = 10;
  size_t breadth = 100;  // EF.
  const Filter* filter = nullptr;
  size_t filter_steps = 1000;  // FILTER-EF: the nodes whose links a walk with a filter follows.
  bool is_exact = false;
};

struct Match {
  float distance;
  const Element* element;
};

// Of one element, for each of its levels from 0 on: the numbers of others.
using Links = std::vector<std::vector<DocId>>;

class VectorSet : public memory::Counted {
  struct ByName {
    using is_transparent = void;  // NOLINT: the library looks for this name.
    static std::string_view name(std::string_view text) { return text; }
    static std::string_view name(const Element& element) { return element.name(); }
    bool operator()(const auto& a, const auto& b) const { return name(a) < name(b); }
  };

 public:
  using Elements = std::set<Element, ByName, memory::Allocator<Element>>;
  static constexpr size_t kGraphlessMax = 128;

  // REQUIRES: the shape is valid.
  explicit VectorSet(const Shape& shape);
  VectorSet(const VectorSet&) = delete;
  VectorSet& operator=(const VectorSet&) = delete;
  ~VectorSet() { table_.release(); }

  [[nodiscard]] const Shape& shape() const { return shape_; }
  [[nodiscard]] size_t size() const { return elements_.size(); }
  [[nodiscard]] const Elements& elements() const { return elements_; }
  [[nodiscard]] const Element* find(std::string_view name) const;
  [[nodiscard]] const Element& at(DocId doc) const { return *by_doc_[doc]; }
  // REQUIRES: it is not empty. `random` returns 64 fresh bits.
  template <class Random>
  [[nodiscard]] const Element& draw(const Random& random) const {
    return *Names::node(*table_.random(random));
  }
  [[nodiscard]] Embedding embedding_of(const Element& element) const {
    return {rows_->bytes_at(element.doc_), element.norm_, element.range_};
  }

  [[nodiscard]] size_t attribute_count() const { return attribute_count_; }
  // No other set of this process has it.
  [[nodiscard]] uint64_t id() const { return id_; }
  // How many vectors it has been given.
  [[nodiscard]] uint64_t put_count() const { return put_count_; }
  // An estimate, in O(1).
  [[nodiscard]] size_t memory_bytes() const;

  // Adds an element or replaces its vector. One that stays the same keeps its links. REQUIRES: the
  // embedding fits the shape, and is not of this set.
  const Element& put(std::string_view name, const Embedding& embedding);
  void set_attributes(const Element& element, std::string_view attributes);
  void erase(const Element& element);
  // Most of its numbers are free, and a copy would take much less memory.
  [[nodiscard]] bool is_sparse() const { return free_.size() > kGraphlessMax + 4 * size(); }
  // Its elements are numbered in the order of their names. If it is small, it has no graph.
  [[nodiscard]] std::unique_ptr<VectorSet> copy() const;
  // As ValueOps::destroy_some().
  bool destroy_some(size_t count);

  // The nearest first; equally near ones by their names.
  [[nodiscard]] std::vector<Match> nearest(const Embedding& query, const Search& search) const;
  [[nodiscard]] float distance(const Element& a, const Element& b) const {
    return rows_->distance(rows_->at(a.doc_), b.doc_);
  }

  [[nodiscard]] bool has_waiting() const { return index_ && !index_->waiting().empty(); }
  // Links the element if it waits. `breadth` is EF; 0 for the default.
  void link(const Element& element, size_t breadth);
  // False if none waits.
  bool link_next() { return index_ && index_->link(); }
  // Even if the set is small.
  void link_all();
  // All wait again.
  void unlink_all();
  [[nodiscard]] int top_level() const {
    return index_ ? std::max(index_->graph().top_level(), 0) : 0;
  }
  // Builds what is needed for that. One with the vector of another links only to that.
  [[nodiscard]] Links links_of(const Element& element);
  // By the numbers of the elements, and empty for those that wait. As Redis demands, each link has
  // its reverse, and there are at most 3 * M at level 0 and 2 * M above.
  [[nodiscard]] std::vector<Links> mutual_links() const;
  // Replaces the graph. Elements without links wait. REQUIRES: `links` has all elements, by their
  // numbers, names no others, and has no level above Graph::kLevelMax.
  void restore_graph(const std::vector<Links>& links);

 private:
  struct Traits {
    using Node = Element;
    using Key = std::string_view;
    [[nodiscard]] static bool equal(const Node* node, Key name) { return node->name() == name; }
    [[nodiscard]] static uint32_t position(const Node* node);
  };
  using Names = Table<Traits>;
  class Nearest;

  [[nodiscard]] size_t graph_links() const;
  void begin_graph();
  void make_graph();
  const Element& insert(std::string_view name);
  [[nodiscard]] bool passes(DocId doc, const Filter* filter) const;
  void walk(const char* row, const Search& search, Nearest* found) const;

  const Shape shape_;
  const uint64_t id_;
  Elements elements_;
  Names table_;
  memory::Vector<const Element*> by_doc_;  // Null for the numbers in `free_`.
  memory::Vector<DocId> free_;
  std::unique_ptr<Rows> rows_;
  std::optional<vectors::GraphIndex> index_;
  size_t attribute_count_ = 0;
  size_t text_bytes_ = 0;  // Of all elements.
  uint64_t put_count_ = 0;
};

}  // namespace dyno::vector_set
