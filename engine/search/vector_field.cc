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

bool VectorField::link() {
  if (waiting_.empty()) return false;
  const DocId doc = waiting_.extract(waiting_.begin()).value();
  ++linked_count_;
  if (const auto [node, is_new] = nodes_.emplace(hash_of(doc), doc); is_new) {
    graph_->insert(doc);
  } else {
    twins_[node->second].insert(doc);
  }
  return true;
}

void VectorField::unlink(DocId doc) {
  --linked_count_;
  const auto node = nodes_.find(hash_of(doc));
  auto twins = twins_.extract(node->second);
  if (node->second == doc) {
    graph_->erase(doc);
    if (twins.empty()) return (void)nodes_.erase(node);
    // The last, since documents tend to go in the order in which they came.
    doc = twins.key() = node->second = *twins.mapped().rbegin();
    graph_->insert(doc);
  }
  twins.mapped().erase(doc);
  if (!twins.mapped().empty()) twins_.insert(std::move(twins));
}

const memory::Set<DocId>& VectorField::twins_of(DocId node) const {
  static const memory::Set<DocId> kNone;
  const auto found = twins_.find(node);
  return found == twins_.end() ? kNone : found->second;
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
  const double reach = rows_.has_sketches() ? std::max(last, last * kMargin) : last;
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
