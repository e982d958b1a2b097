// SPDX-License-Identifier: Apache-2.0
#include "engine/search/vector_field.h"

#include <algorithm>
#include <cmath>

namespace dyno::search {

void VectorField::replace(DocId doc, bool had_one, std::span<const float> vector) {
  if (had_one && !vector.empty() && std::equal(vector.begin(), vector.end(), rows_.at(doc))) return;
  if (had_one && graph_ && waiting_.erase(doc) == 0) graph_->erase(doc);
  if (vector.empty()) return;
  rows_.set(doc, vector);
  if (graph_) waiting_.insert(doc);
}

bool VectorField::link() {
  if (waiting_.empty()) return false;
  graph_->insert(waiting_.extract(waiting_.begin()).value());
  return true;
}

void VectorField::add_waiting(const float* vector, const Graph::Filter& filter,
                              std::vector<Neighbour>* found) const {
  for (const DocId doc : waiting_) {
    if (!filter || filter(doc)) found->push_back({rows_.distance(vector, doc), doc});
  }
}

std::optional<std::vector<Neighbour>> VectorField::walk(const float* vector, size_t count,
                                                        size_t breadth,
                                                        const Graph::Filter& filter) const {
  if (!graph_) return std::nullopt;
  std::vector<Neighbour> found =
      graph_->nearest(vector, std::max(count, breadth), filter, graph_->size() / 2);
  if (found.size() < count) return std::nullopt;
  add_waiting(vector, filter, &found);
  return found;
}

std::optional<std::vector<Neighbour>> VectorField::walk_within(const float* vector, double radius,
                                                               double epsilon) const {
  constexpr size_t kFirstBreadth = 64;
  const double reach = radius + std::abs(radius) * epsilon;
  for (size_t breadth = kFirstBreadth; 16 * breadth < linked_count(); breadth *= 4) {
    std::vector<Neighbour> found = graph_->nearest(vector, breadth);
    if (found.size() < breadth) break;
    // The farther half of a walk's results is the less reliable.
    if (found[breadth / 2].distance <= reach) continue;
    add_waiting(vector, {}, &found);
    std::erase_if(found, [&](const Neighbour& each) { return each.distance > radius; });
    return found;
  }
  return std::nullopt;
}

}  // namespace dyno::search
