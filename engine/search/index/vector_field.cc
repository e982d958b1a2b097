// SPDX-License-Identifier: Apache-2.0
#include "engine/search/index/vector_field.h"

#include <algorithm>
#include <cmath>

namespace dyno::search {

void VectorField::replace(DocId doc, bool had_one, std::span<const char> vector) {
  if (had_one) {
    if (std::ranges::equal(vector, rows_.vector_at(doc))) return;
    if (index_) index_->erase(doc);
    rows_.erase(doc);
  }
  if (vector.empty()) return;
  rows_.set(doc, vector);
  if (index_) index_->add(doc);
}

std::vector<Neighbour> VectorField::documents_of(std::span<const Neighbour> nodes,
                                                 const char* vector, const Filter& filter) const {
  std::vector<Neighbour> found;
  found.reserve(nodes.size());
  const auto add = [&](DocId doc) {
    if (!filter || filter(doc)) found.push_back({rows_.distance(vector, doc), doc});
  };
  for (const Neighbour& node : nodes) rows_.prefetch(node.doc);
  for (const Neighbour& node : nodes) {
    add(node.doc);
    std::ranges::for_each(index_->twins_of(node.doc), add);
  }
  return found;
}

void VectorField::add_waiting(const char* vector, const Filter& filter,
                              std::vector<Neighbour>* found) const {
  for (const DocId doc : index_->waiting()) {
    if (!filter || filter(doc)) found->push_back({rows_.distance(vector, doc), doc});
  }
}

std::optional<std::vector<Neighbour>> VectorField::walk(std::span<const char> vector, size_t count,
                                                        size_t breadth,
                                                        const Filter& filter) const {
  // What seems farther than this many times the last of the nearest is not among them.
  constexpr double kMargin = 1.04;
  if (!index_) return std::nullopt;
  if (count == 0) return std::vector<Neighbour>();
  std::vector<Neighbour> nodes =
      index_->nearest(rows_.row_of(vector).data(), std::max(count, breadth), filter,
                      {.visits_max = index_->graph().size() / 2, .steps_max = SIZE_MAX});
  if (nodes.size() < count) return std::nullopt;
  const double last = nodes[count - 1].distance;
  double reach = rows_.has_sketches() ? std::max(last, last * kMargin) : last;
  // A twin may be a little nearer than its node.
  if (index_->has_twins() && shape_.metric != Metric::kInnerProduct) {
    const double slack = 4 * std::sqrt(rows_.tolerance_of(vector.data()));
    reach = std::pow(std::sqrt(std::max(0.0, reach) * kMargin) + slack, 2);
  }
  std::erase_if(nodes, [&](const Neighbour& each) { return each.distance > reach; });
  std::vector<Neighbour> found = documents_of(nodes, vector.data(), filter);
  add_waiting(vector.data(), filter, &found);
  return found;
}

std::optional<std::vector<Neighbour>> VectorField::walk_within(std::span<const char> vector,
                                                               double radius,
                                                               double epsilon) const {
  constexpr size_t kFirstBreadth = 64;
  if (!index_) return std::nullopt;
  const double reach = radius + std::abs(radius) * epsilon;
  const VectorBytes row = rows_.row_of(vector);
  for (size_t breadth = kFirstBreadth; 16 * breadth < index_->graph().size(); breadth *= 4) {
    const std::vector<Neighbour> nodes = index_->graph().nearest(row.data(), breadth);
    if (nodes.size() < breadth) break;
    // The farther half of a walk's results is the less reliable.
    if (nodes[breadth / 2].distance <= reach) continue;
    std::vector<Neighbour> found = documents_of(nodes, vector.data(), {});
    add_waiting(vector.data(), {}, &found);
    std::erase_if(found, [&](const Neighbour& each) { return each.distance > radius; });
    return found;
  }
  return std::nullopt;
}

}  // namespace dyno::search
