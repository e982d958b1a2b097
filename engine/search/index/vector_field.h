// SPDX-License-Identifier: Apache-2.0
//
// The vectors of a field, and their graph if it has one. A vector's row has the number of its
// document, unless documents may have several. A document is as near as its nearest vector.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "engine/search/schema/definition.h"
#include "engine/vectors/graph_adoption.h"
#include "engine/vectors/graph_index.h"
#include "engine/vectors/vector_rows.h"

namespace dyno::search {

class VectorField : public memory::Counted {
 public:
  using Filter = vectors::Graph::Filter;

  explicit VectorField(const Field& field)
      : shape_(field.shape),
        has_several_(field.has_several_vectors()),
        rows_(field.shape, field.has_graph && vectors::ScalarQuantizer::suits(field.shape)) {
    if (field.has_graph) index_.emplace(rows_, field.links, field.building_breadth);
  }
  VectorField(const VectorField&) = delete;
  VectorField& operator=(const VectorField&) = delete;

  [[nodiscard]] const vectors::VectorRows& rows() const { return rows_; }
  [[nodiscard]] size_t linked_count() const { return index_ ? index_->linked_count() : 0; }
  [[nodiscard]] size_t waiting_count() const { return index_ ? index_->waiting().size() : 0; }

  // These two REQUIRE that it has a vector.
  [[nodiscard]] size_t count_of(DocId doc) const {
    return has_several_ ? owned_rows_[doc].size() : 1;
  }
  [[nodiscard]] double distance(const char* vector, DocId doc) const {
    return has_several_ ? least_distance(vector, doc) : rows_.distance(vector, doc);
  }

  // There may be none, before or afterwards. One that stays the same keeps its links.
  void replace(DocId doc, bool had_one, std::span<const char> vectors);
  // Both REQUIRE that the field has a graph.
  [[nodiscard]] const vectors::GraphIndex& graph() const { return *index_; }
  bool adopt_some(vectors::GraphAdoption& adoption) { return adoption.step(*index_); }
  // Links one vector; false if none waits.
  bool link() { return index_ && index_->link(); }

  // At least `count` candidates for the nearest that pass the filter, if it is set, with their
  // exact distances. Nothing if only a scan will do: there is no whole graph, or the walk is long
  // or finds too few.
  [[nodiscard]] std::optional<std::vector<Neighbour>> walk(std::span<const char> vector,
                                                           size_t count, size_t breadth,
                                                           const Filter& filter) const;
  // The same for those within a radius.
  [[nodiscard]] std::optional<std::vector<Neighbour>> walk_within(std::span<const char> vector,
                                                                  double radius,
                                                                  double epsilon) const;

 private:
  [[nodiscard]] bool may_walk() const { return index_ && !index_->is_adopting(); }
  void replace_row(DocId row, bool had_one, std::span<const char> vector);
  [[nodiscard]] double least_distance(const char* vector, DocId doc) const;
  // Of rows, it makes their documents, each once.
  void group_by_owner(const char* vector, std::vector<Neighbour>* found) const;
  // As walk(), but for rows.
  [[nodiscard]] std::optional<std::vector<Neighbour>> walk_rows(std::span<const char> vector,
                                                                size_t count, size_t breadth,
                                                                const Filter& filter) const;
  // The rows of these nodes, as far as they pass.
  [[nodiscard]] std::vector<Neighbour> rows_of(std::span<const Neighbour> nodes, const char* vector,
                                               const Filter& filter) const;
  void add_waiting(const char* vector, const Filter& filter, std::vector<Neighbour>* found) const;

  const VectorShape shape_;
  const bool has_several_;
  vectors::VectorRows rows_;
  std::optional<vectors::GraphIndex> index_;
  // These are empty unless documents may have several.
  memory::Vector<memory::Vector<DocId>> owned_rows_;  // By document.
  memory::Vector<DocId> owners_;                      // By row.
  memory::Vector<DocId> free_rows_;
};

}  // namespace dyno::search
