// SPDX-License-Identifier: Apache-2.0
//
// The vectors of a field. With a graph, new ones wait in a list that searches scan, until link()
// moves them into it: so neither writes nor searches wait for the graph.
//
// Of vectors that differ by no more than rounding, only one is a node, and the others are its
// twins. As nodes they would link only to each other, and a walk among them would not get out.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "engine/search/definition.h"
#include "engine/search/graph.h"

namespace dyno::search {

class VectorField : public memory::Counted {
 public:
  explicit VectorField(const Field& field)
      : shape_(field.shape), rows_(field.shape, field.has_graph && Sketcher::suits(field.shape)) {
    if (field.has_graph) graph_.emplace(rows_, field.links, field.building_breadth);
  }
  VectorField(const VectorField&) = delete;
  VectorField& operator=(const VectorField&) = delete;

  [[nodiscard]] const VectorRows& rows() const { return rows_; }
  [[nodiscard]] size_t linked_count() const { return linked_count_; }
  [[nodiscard]] size_t waiting_count() const { return waiting_.size(); }

  // Either vector may be none. One that stays the same keeps its links.
  void replace(DocId doc, bool had_one, std::span<const char> vector);
  // Links one vector; false if none waits.
  bool link();

  // At least `count` candidates for the nearest that pass the filter, if it is set, with their
  // exact distances. Nothing if only a scan will do: there is no graph, or the walk is long or
  // finds too few.
  [[nodiscard]] std::optional<std::vector<Neighbour>> walk(std::span<const char> vector,
                                                           size_t count, size_t breadth,
                                                           const Graph::Filter& filter) const;
  // The same for those within a radius.
  [[nodiscard]] std::optional<std::vector<Neighbour>> walk_within(std::span<const char> vector,
                                                                  double radius,
                                                                  double epsilon) const;

 private:
  struct Twins {
    DocId node = 0;
    memory::Set<DocId> others;
  };

  [[nodiscard]] uint64_t hash_of(DocId doc) const;
  // The distance from this vector below which another is its twin.
  [[nodiscard]] double tolerance_of(const char* vector) const;
  void unlink(DocId doc);
  [[nodiscard]] const memory::Set<DocId>& twins_of(DocId node) const;
  // The documents of these nodes, as far as they pass.
  [[nodiscard]] std::vector<Neighbour> documents_of(std::span<const Neighbour> nodes,
                                                    const char* vector,
                                                    const Graph::Filter& filter) const;
  void add_waiting(const char* vector, const Graph::Filter& filter,
                   std::vector<Neighbour>* found) const;

  const VectorShape shape_;
  VectorRows rows_;
  std::optional<Graph> graph_;
  memory::Set<DocId> waiting_;
  memory::Map<uint64_t, DocId> nodes_;                // By the hash of their vector.
  memory::Map<DocId, std::shared_ptr<Twins>> twins_;  // By each of them, and by their node.
  size_t linked_count_ = 0;
};

}  // namespace dyno::search
