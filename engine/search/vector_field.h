// SPDX-License-Identifier: Apache-2.0
//
// The vectors of a field. With a graph, new ones wait in a list that searches scan, until link()
// moves them into it: so neither writes nor searches wait for the graph.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "engine/search/definition.h"
#include "engine/search/graph.h"

namespace dyno::search {

class VectorField : public memory::Counted {
 public:
  explicit VectorField(const Field& field) : rows_(field.shape) {
    if (field.has_graph) graph_.emplace(rows_, field.links, field.building_breadth);
  }
  VectorField(const VectorField&) = delete;
  VectorField& operator=(const VectorField&) = delete;

  [[nodiscard]] const VectorRows& rows() const { return rows_; }
  [[nodiscard]] size_t linked_count() const { return graph_ ? graph_->size() : 0; }
  [[nodiscard]] size_t waiting_count() const { return waiting_.size(); }

  // Either vector may be none. One that stays the same keeps its links.
  void replace(DocId doc, bool had_one, std::span<const float> vector);
  // Links one vector; false if none waits.
  bool link();

  // At least `count` candidates for the nearest that pass the filter, if it is set. Nothing if
  // only a scan will do: there is no graph, or the walk is long or finds too few.
  [[nodiscard]] std::optional<std::vector<Neighbour>> walk(const float* vector, size_t count,
                                                           size_t breadth,
                                                           const Graph::Filter& filter) const;
  // The same for those within a radius.
  [[nodiscard]] std::optional<std::vector<Neighbour>> walk_within(const float* vector,
                                                                  double radius,
                                                                  double epsilon) const;

 private:
  void add_waiting(const float* vector, const Graph::Filter& filter,
                   std::vector<Neighbour>* found) const;

  VectorRows rows_;
  std::optional<Graph> graph_;
  memory::Set<DocId> waiting_;
};

}  // namespace dyno::search
