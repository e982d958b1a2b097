// SPDX-License-Identifier: Apache-2.0
#include "engine/vectors/graph_index.h"

#include <algorithm>
#include <optional>
#include <unordered_map>

#include "protocol/check.h"
#include "protocol/contains.h"

namespace dyno::vectors {
namespace {

// Saved nodes, and the documents that have their vectors now.
class SavedGraph {
 public:
  struct Node {
    const SavedNode* saved = nullptr;
    std::optional<DocId> doc;
  };

  SavedGraph(const Space& space, const memory::Set<DocId>& docs, std::span<const SavedNode> saved)
      : space_(space) {
    std::unordered_map<uint64_t, DocId> by_hash(docs.size());
    for (const DocId doc : docs) by_hash.emplace(space.hash_of(doc), doc);
    nodes_.reserve(saved.size());
    for (const SavedNode& each : saved) {
      if (each.levels.empty() || each.levels.size() > Graph::kLevelMax + 1) continue;
      const auto found = by_hash.extract(each.hash);
      nodes_[each.number] = {&each, found ? std::optional(found.mapped()) : std::nullopt};
    }
  }

  [[nodiscard]] std::vector<Node> present() const {
    std::vector<Node> all;
    for (const auto& [number, node] : nodes_) {
      if (node.doc) all.push_back(node);
    }
    return all;
  }

  // A link to a node that is gone leads to the nearest of that node's neighbours instead.
  [[nodiscard]] std::vector<DocId> links_of(const Node& from, size_t level) const {
    std::vector<DocId> links;
    std::vector<const SavedNode*> gone;
    for_each_link(*from.saved, level, [&](const Node& to) {
      to.doc ? links.push_back(*to.doc) : gone.push_back(to.saved);
    });
    for (const SavedNode* gap : gone) {
      std::vector<Neighbour> beyond;
      for_each_link(*gap, level, [&](const Node& to) {
        if (to.doc && to.doc != from.doc && !contains(links, *to.doc))
          beyond.push_back({0, *to.doc});
      });
      if (beyond.empty()) continue;
      space_.measure(space_.at(*from.doc), beyond);
      links.push_back(std::min_element(beyond.begin(), beyond.end())->doc);
    }
    return links;
  }

 private:
  void for_each_link(const SavedNode& from, size_t level, const auto& visit) const {
    if (level >= from.levels.size()) return;
    for (const DocId number : from.levels[level].links) {
      if (const auto found = nodes_.find(number); found != nodes_.end()) visit(found->second);
    }
  }

  const Space& space_;
  std::unordered_map<DocId, Node> nodes_;  // By their saved numbers.
};

}  // namespace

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

size_t GraphIndex::adopt(std::span<const SavedNode> saved) {
  if (linked_count_ != 0 || saved.empty()) return 0;
  const SavedGraph former(space_, waiting_, saved);
  const std::vector<SavedGraph::Node> present = former.present();
  if (4 * present.size() < 3 * saved.size()) return 0;
  for (const SavedGraph::Node& node : present) {
    waiting_.erase(*node.doc);
    restore(*node.doc, static_cast<int>(node.saved->levels.size()) - 1);
  }
  for (const SavedGraph::Node& node : present) {
    for (size_t level = 0; level < node.saved->levels.size(); ++level) {
      graph_.restore_links(*node.doc, static_cast<int>(level), former.links_of(node, level));
    }
  }
  for (const SavedGraph::Node& node : present) {
    if (graph_.is_connected(*node.doc)) continue;
    erase(*node.doc);
    add(*node.doc);
  }
  return linked_count_;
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
