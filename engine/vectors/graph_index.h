// SPDX-License-Identifier: Apache-2.0
//
// Which vectors of a space are in its graph. New ones wait in a list that searches scan, until
// link() moves them into the graph: so neither writes nor searches have to wait for it.
//
// Of vectors that differ by no more than rounding, only one is a node, and the others are its
// twins. As nodes they would link only to each other, and a walk among them would not get out.
#pragma once

#include <memory>
#include <span>
#include <vector>

#include "engine/memory/containers.h"
#include "engine/vectors/graph.h"
#include "engine/vectors/saved_node.h"

namespace dyno::vectors {

class GraphIndex {
 public:
  // As for Graph.
  GraphIndex(const Space& space, size_t links, size_t breadth)
      : space_(space), graph_(space, links, breadth) {}

  [[nodiscard]] const Space& space() const { return space_; }
  [[nodiscard]] const Graph& graph() const { return graph_; }
  [[nodiscard]] size_t linked_count() const { return linked_count_; }
  [[nodiscard]] const memory::Set<DocId>& waiting() const { return waiting_; }
  [[nodiscard]] bool has_twins() const { return !twins_.empty(); }
  [[nodiscard]] const memory::Set<DocId>& twins_of(DocId node) const;
  // The document itself, unless it is a twin.
  [[nodiscard]] DocId node_of(DocId doc) const;

  // The document's vector must not change between these two.
  void add(DocId doc) { waiting_.insert(doc); }
  void erase(DocId doc);
  // Links one vector; false if none waits.
  bool link();
  // REQUIRES: it waits. `breadth` is as for Graph::insert().
  void link(DocId doc, size_t breadth);

  // In place of add() and link(), for a graph that was built before: first all documents, those of
  // the higher levels first, and then the links of each. Any links are safe.
  void restore(DocId doc, int level);
  void restore_links(DocId from, int level, std::span<const DocId> targets);

  // How often a vector has entered or left the graph, other than by adopt().
  [[nodiscard]] uint64_t changes() const { return changes_; }
  // At most `count` nodes, by ascending hash from `first_hash` on. The graph may change in between.
  [[nodiscard]] std::vector<SavedNode> save(uint64_t first_hash, size_t count) const;
  // For GraphAdoption. Makes the document a node without links, if it waits and has that vector.
  void adopt(DocId doc, const SavedNode& saved);
  void end_adoption() { is_adopting_ = false; }
  // Links are missing then, so the graph is neither to be walked nor saved.
  [[nodiscard]] bool is_adopting() const { return is_adopting_; }

  // As Graph::nearest(), of the nodes that pass the filter or have a twin that does.
  [[nodiscard]] std::vector<Neighbour> nearest(const char* row, size_t breadth,
                                               const Graph::Filter& filter,
                                               Graph::Effort effort) const;

  // Frees what it has for about so many documents; true when little is left. Afterwards it can
  // only be destroyed.
  bool destroy_some(size_t count);

 private:
  struct Twins {
    DocId node = 0;
    memory::Set<DocId> others;
  };

  void add_twin(DocId node, DocId doc);

  const Space& space_;
  Graph graph_;
  memory::Set<DocId> waiting_;
  memory::Map<uint64_t, DocId> nodes_;                // By the hash of their vector.
  memory::Map<DocId, std::shared_ptr<Twins>> twins_;  // By each of them, and by their node.
  size_t linked_count_ = 0;
  uint64_t changes_ = 0;
  bool is_adopting_ = false;
};

}  // namespace dyno::vectors
