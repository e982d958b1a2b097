// SPDX-License-Identifier: Apache-2.0
#include "engine/vectors/graph_index.h"

#include <algorithm>
#include <optional>

#include "protocol/check.h"

namespace dyno::vectors {

const memory::Set<DocId>& GraphIndex::twins_of(DocId node) const {
  static const memory::Set<DocId> kNone;
  const auto found = twins_.find(node);
  return found == twins_.end() ? kNone : found->second->others;
}

DocId GraphIndex::node_of(DocId doc) const {
  const auto found = twins_.find(doc);
  return found == twins_.end() ? doc : found->second->node;
}

void GraphIndex::add_twin(DocId node, DocId doc) {
  std::shared_ptr<Twins>& twins = twins_[node];
  if (twins == nullptr) twins = std::allocate_shared<Twins>(memory::Allocator<Twins>());
  twins->node = node;
  twins->others.insert(doc);
  twins_[doc] = twins;
}

bool GraphIndex::link() {
  if (waiting_.empty()) return false;
  link(*waiting_.begin(), 0);
  return true;
}

void GraphIndex::link(DocId doc, size_t breadth) {
  const bool waited = waiting_.erase(doc) != 0;
  DYNO_CHECK(waited);
  ++changes_;
  ++linked_count_;
  const uint64_t hash = space_.hash_of(doc);
  const auto equal = nodes_.find(hash);
  if (equal != nodes_.end()) return add_twin(equal->second, doc);
  const std::optional<DocId> node =
      graph_.insert(doc, space_.tolerance_of(space_.at(doc)), breadth);
  if (node) return add_twin(*node, doc);
  nodes_.emplace(hash, doc);
}

void GraphIndex::erase(DocId doc) {
  if (waiting_.erase(doc) != 0) return;
  ++changes_;
  --linked_count_;
  if (graph_.has(doc)) {
    graph_.erase(doc);
    nodes_.erase(space_.hash_of(doc));
  }
  const auto found = twins_.extract(doc);
  if (found.empty()) return;
  Twins& twins = *found.mapped();
  if (twins.node == doc) {
    // The last, since documents tend to go in the order in which they came.
    doc = twins.node = *twins.others.rbegin();
    graph_.insert(doc);
    nodes_.emplace(space_.hash_of(doc), doc);
  }
  twins.others.erase(doc);
  if (twins.others.empty()) twins_.erase(twins.node);
}

void GraphIndex::restore(DocId doc, int level) {
  ++linked_count_;
  const auto [equal, is_first] = nodes_.emplace(space_.hash_of(doc), doc);
  is_first ? graph_.restore(doc, level) : add_twin(equal->second, doc);
}

void GraphIndex::restore_links(DocId from, int level, std::span<const DocId> targets) {
  std::vector<DocId> nodes;
  for (const DocId target : targets) nodes.push_back(node_of(target));
  graph_.restore_links(node_of(from), level, nodes);
}

std::vector<SavedNode> GraphIndex::save(uint64_t first_hash, size_t count) const {
  std::vector<SavedNode> saved;
  auto at = nodes_.lower_bound(first_hash);
  for (; at != nodes_.end() && saved.size() < count; ++at) {
    SavedNode& node = saved.emplace_back(SavedNode{at->first, at->second, {}});
    for (int level = 0; level <= graph_.level_of(node.number); ++level) {
      const std::span<const DocId> links = graph_.links_of(node.number, level);
      node.levels.push_back({{links.begin(), links.end()}});
    }
  }
  return saved;
}

void GraphIndex::adopt(DocId doc, const SavedNode& saved) {
  if (!waiting_.contains(doc) || space_.hash_of(doc) != saved.hash) return;
  is_adopting_ = true;
  waiting_.erase(doc);
  restore(doc, static_cast<int>(saved.levels.size()) - 1);
}

std::vector<Neighbour> GraphIndex::nearest(const char* row, size_t breadth,
                                           const Graph::Filter& filter,
                                           Graph::Effort effort) const {
  if (!filter || twins_.empty()) return graph_.nearest(row, breadth, filter, effort);
  const auto or_a_twin = [&](DocId node) {
    return filter(node) || std::ranges::any_of(twins_of(node), std::cref(filter));
  };
  return graph_.nearest(row, breadth, or_a_twin, effort);
}

bool GraphIndex::destroy_some(size_t count) {
  const auto shorten = [count](auto& tree) {
    for (size_t i = 0; i < count && !tree.empty(); ++i) tree.erase(tree.begin());
    return tree.empty();
  };
  return shorten(waiting_) && shorten(nodes_) && shorten(twins_) && graph_.destroy_some(count);
}

}  // namespace dyno::vectors
