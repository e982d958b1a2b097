// SPDX-License-Identifier: Apache-2.0
#include "engine/search/vector_field.h"

#include <xxhash.h>

#include <algorithm>
#include <cmath>

namespace dyno::search {

void VectorField::replace(DocId doc, bool had_one, std::span<const char> vector) {
  if (had_one) {
    if (std::ranges::equal(vector, rows_.vector_at(doc))) return;
    if (graph_ && waiting_.erase(doc) == 0) unlink(doc);
    rows_.erase(doc);
  }
  if (vector.empty()) return;
  rows_.set(doc, vector);
  if (graph_) waiting_.insert(doc);
}

uint64_t VectorField::hash_of(DocId doc) const {
  const std::span<const char> vector = rows_.vector_at(doc);
  return XXH3_64bits(vector.data(), vector.size());
}

// A cosine has the rounding errors of a sum near 1. Inner products do not tell that two are near.
double VectorField::tolerance_of(const char* vector) const {
  const bool is_precise = shape_.component == Component::kFloat64;
  if (shape_.metric == Metric::kInnerProduct) return -HUGE_VAL;
  if (shape_.metric == Metric::kCosine) return is_precise ? 1e-14 : 1e-6;
  double squares = 0;
  for (const double number : components_of(shape_, vector)) squares += number * number;
  return squares * (is_precise ? 1e-24 : 1e-9);
}

bool VectorField::link() {
  if (waiting_.empty()) return false;
  const DocId doc = waiting_.extract(waiting_.begin()).value();
  ++linked_count_;
  const uint64_t hash = hash_of(doc);
  const auto equal = nodes_.find(hash);
  const std::optional<DocId> node =
      equal != nodes_.end() ? equal->second : graph_->insert(doc, tolerance_of(rows_.at(doc)));
  if (!node) {
    nodes_.emplace(hash, doc);
    return true;
  }
  std::shared_ptr<Twins>& twins = twins_[*node];
  if (twins == nullptr) twins = std::allocate_shared<Twins>(memory::Allocator<Twins>());
  twins->node = *node;
  twins->others.insert(doc);
  twins_[doc] = twins;
  return true;
}

void VectorField::unlink(DocId doc) {
  --linked_count_;
  if (graph_->has(doc)) {
    graph_->erase(doc);
    nodes_.erase(hash_of(doc));
  }
  const auto found = twins_.extract(doc);
  if (found.empty()) return;
  Twins& twins = *found.mapped();
  if (twins.node == doc) {
    // The last, since documents tend to go in the order in which they came.
    doc = twins.node = *twins.others.rbegin();
    graph_->insert(doc);
    nodes_.emplace(hash_of(doc), doc);
  }
  twins.others.erase(doc);
  if (twins.others.empty()) twins_.erase(twins.node);
}

const memory::Set<DocId>& VectorField::twins_of(DocId node) const {
  static const memory::Set<DocId> kNone;
  const auto found = twins_.find(node);
  return found == twins_.end() ? kNone : found->second->others;
}

std::vector<Neighbour> VectorField::documents_of(std::span<const Neighbour> nodes,
                                                 const char* vector,
                                                 const Graph::Filter& filter) const {
  std::vector<Neighbour> found;
  found.reserve(nodes.size());
  const auto add = [&](DocId doc) {
    if (!filter || filter(doc)) found.push_back({rows_.distance(vector, doc), doc});
  };
  for (const Neighbour& node : nodes) rows_.prefetch(node.doc);
  for (const Neighbour& node : nodes) {
    add(node.doc);
    std::ranges::for_each(twins_of(node.doc), add);
  }
  return found;
}

void VectorField::add_waiting(const char* vector, const Graph::Filter& filter,
                              std::vector<Neighbour>* found) const {
  for (const DocId doc : waiting_) {
    if (!filter || filter(doc)) found->push_back({rows_.distance(vector, doc), doc});
  }
}

std::optional<std::vector<Neighbour>> VectorField::walk(std::span<const char> vector, size_t count,
                                                        size_t breadth,
                                                        const Graph::Filter& filter) const {
  // What seems farther than this many times the last of the nearest is not among them.
  constexpr double kMargin = 1.04;
  if (!graph_) return std::nullopt;
  if (count == 0) return std::vector<Neighbour>();
  const Graph::Filter or_a_twin = [&](DocId node) {
    return filter(node) || std::ranges::any_of(twins_of(node), std::cref(filter));
  };
  std::vector<Neighbour> nodes =
      graph_->nearest(rows_.row_of(vector).data(), std::max(count, breadth),
                      filter && !twins_.empty() ? or_a_twin : filter, graph_->size() / 2);
  if (nodes.size() < count) return std::nullopt;
  const double last = nodes[count - 1].distance;
  double reach = rows_.has_sketches() ? std::max(last, last * kMargin) : last;
  // A twin may be a little nearer than its node.
  if (!twins_.empty() && shape_.metric != Metric::kInnerProduct) {
    const double slack = 4 * std::sqrt(tolerance_of(vector.data()));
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
  if (!graph_) return std::nullopt;
  const double reach = radius + std::abs(radius) * epsilon;
  const VectorBytes row = rows_.row_of(vector);
  for (size_t breadth = kFirstBreadth; 16 * breadth < graph_->size(); breadth *= 4) {
    const std::vector<Neighbour> nodes = graph_->nearest(row.data(), breadth);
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
