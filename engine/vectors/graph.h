// SPDX-License-Identifier: Apache-2.0
//
// A hierarchical navigable small world (Malkov and Yashunin 2018) over the vectors of a space.
// Each node knows who links to it, so a removal frees it at once and bridges the gap.
//
// Any number of threads may search while nobody changes it.
#pragma once

#include <cmath>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <vector>

#include "engine/memory/containers.h"
#include "engine/vectors/space.h"

namespace dyno::vectors {

class Graph {
 public:
  static constexpr int kLevelMax = 16;

  // `links` is M; `breadth` is EF_CONSTRUCTION.
  Graph(const Space& rows, size_t links, size_t breadth)
      : rows_(rows), links_(links), breadth_(std::max(breadth, links)) {}

  [[nodiscard]] size_t size() const { return size_; }
  [[nodiscard]] bool has(DocId doc) const { return doc < nodes_.size() && nodes_[doc].level >= 0; }
  // The document's row must not change in between. If insert() finds a node that is nearer than
  // `tolerance`, it returns that instead. A `breadth` of 0 is the graph's own.
  std::optional<DocId> insert(DocId doc, double tolerance = -HUGE_VAL, size_t breadth = 0);
  void erase(DocId doc);

  // The highest level, of all nodes and of one; -1 if there is none.
  [[nodiscard]] int top_level() const { return size_ == 0 ? -1 : nodes_[entry_].level; }
  [[nodiscard]] int level_of(DocId doc) const { return has(doc) ? nodes_[doc].level : -1; }
  [[nodiscard]] std::span<const DocId> links_of(DocId doc, int level) const;
  // Whether a walk can come to the node, and go on from it.
  [[nodiscard]] bool is_connected(DocId doc) const {
    return !nodes_[doc].sources.empty() && !links_of(doc, 0).empty();
  }
  // Makes a node without links. REQUIRES: the level is at most kLevelMax.
  void restore(DocId doc, int level);
  // Leaves out those that cannot be, and the least diverse if they are too many.
  void restore_links(DocId from, int level, std::span<const DocId> targets);
  // An estimate, in O(1).
  [[nodiscard]] size_t memory_bytes() const;
  // Frees so many nodes; true when none is left. Afterwards it can only be destroyed.
  bool destroy_some(size_t count);

  using Filter = std::function<bool(DocId)>;
  struct Effort {
    size_t visits_max;  // A walk that needs more distances gives up, and finds nothing.
    size_t steps_max;   // One that has followed the links of so many nodes ends with what it has.
  };
  static constexpr Effort kAnyEffort{SIZE_MAX, SIZE_MAX};
  // About the `breadth` nearest that pass the filter, if there is one; the nearest first, by rough
  // distances.
  [[nodiscard]] std::vector<Neighbour> nearest(const char* row, size_t breadth,
                                               const Filter& filter = {},
                                               Effort effort = kAnyEffort) const;

 private:
  struct Node {
    int level = -1;
    memory::Vector<DocId> upper;    // For each level above 0: a count, and room for the links.
    memory::Vector<DocId> sources;  // Once for each link to this node, at any level.
  };

  [[nodiscard]] size_t links_max(int level) const { return level == 0 ? 2 * links_ : links_; }
  [[nodiscard]] const DocId* list_of(DocId doc, int level) const;
  [[nodiscard]] DocId* list_of(DocId doc, int level);
  [[nodiscard]] bool has_link(DocId from, DocId to, int level) const;
  void link(DocId from, DocId to, int level);
  void unlink(DocId from, DocId to, int level);
  // If the list is full, its most diverse links stay.
  void offer_link(DocId from, DocId to, int level);
  void bridge(DocId gone, int level);
  // Keeps those that are nearer to the node than to any that is kept. They ascend. If they are
  // few, the nearest of the others follow: a vector in the middle of all is nearer to each than any
  // other is, and would be its only link.
  void keep_diverse(std::vector<Neighbour>* candidates, size_t count) const;

  [[nodiscard]] Neighbour descend(const char* row, int level) const;
  [[nodiscard]] std::vector<Neighbour> walk(const char* row, Neighbour start, int level,
                                            size_t breadth, const Filter& filter,
                                            Effort effort) const;
  template <class Front>
  [[nodiscard]] std::vector<Neighbour> walk_with(Front& front, const char* row, Neighbour start,
                                                 int level, Effort effort) const;

  const Space& rows_;
  const size_t links_;
  const size_t breadth_;
  memory::Vector<Node> nodes_;
  memory::Vector<DocId> base_;  // The lists of level 0, one after another.
  DocId entry_ = 0;             // A node of the highest level.
  size_t size_ = 0;
  uint64_t draws_ = 1;
};

}  // namespace dyno::vectors
