// SPDX-License-Identifier: Apache-2.0
//
// Gives the waiting vectors of a graph the links that they had when it was saved. Any saved nodes
// are safe. It does nothing if some vectors are linked already, or if over a quarter of the saved
// ones are gone.
//
// It works in small steps, so that others can use the graph in between. They may add and erase
// vectors, but must not link them.
#pragma once

#include <algorithm>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "engine/vectors/graph_index.h"
#include "protocol/contains.h"

namespace dyno::vectors {

class GraphAdoption {
 public:
  explicit GraphAdoption(std::vector<SavedNode> saved) : saved_count_(saved.size()) {
    by_hash_.reserve(saved.size());
    nodes_.reserve(saved.size());
    for (SavedNode& each : saved) {
      if (each.levels.empty() || each.levels.size() > Graph::kLevelMax + 1) continue;
      const auto number = each.number;
      const auto [at, is_new] = nodes_.try_emplace(number, Node{std::move(each), {}});
      if (is_new) by_hash_.emplace(at->second.saved.hash, &at->second);
    }
  }

  // False when none is left.
  bool step(GraphIndex& index) {
    if (phase_ == Phase::kMatches) {
      if (saved_count_ == 0 || index.linked_count() != 0) return false;
      if (match_next(index)) return true;
      phase_ = Phase::kNodes;
      return !present_.empty() && 4 * present_.size() >= 3 * saved_count_;
    }
    const Node& node = *present_[next_];
    if (phase_ == Phase::kNodes) {
      index.adopt(*node.doc, node.saved);
    } else if (phase_ == Phase::kLinks) {
      restore_links(node, index);
    } else if (is_in(node, index) && !index.graph().is_connected(*node.doc)) {
      index.erase(*node.doc);
      index.add(*node.doc);
    }
    if (++next_ < present_.size()) return true;
    next_ = 0;
    if (phase_ == Phase::kStrays) {
      index.end_adoption();
      adopted_ = index.linked_count();
      return false;
    }
    phase_ = phase_ == Phase::kNodes ? Phase::kLinks : Phase::kStrays;
    return true;
  }
  // After the last step.
  [[nodiscard]] size_t adopted() const { return adopted_; }

 private:
  enum class Phase : uint8_t { kMatches, kNodes, kLinks, kStrays };
  struct Node {
    SavedNode saved;
    std::optional<DocId> doc;  // That has had its vector.
  };

  // A document that gets another vector leaves the graph.
  [[nodiscard]] static bool is_in(const Node& node, const GraphIndex& index) {
    return node.doc && index.graph().has(*node.doc);
  }

  bool match_next(const GraphIndex& index) {
    const auto doc = index.waiting().lower_bound(next_doc_);
    if (doc == index.waiting().end()) return false;
    next_doc_ = *doc + 1;
    if (const auto found = by_hash_.extract(index.space().hash_of(*doc))) {
      present_.emplace_back(found.mapped())->doc = *doc;
    }
    return true;
  }

  void restore_links(const Node& from, GraphIndex& index) const {
    for (size_t level = 0; level < from.saved.levels.size() && is_in(from, index); ++level) {
      index.restore_links(*from.doc, static_cast<int>(level), links_of(from, level, index));
    }
  }

  // A link to a node that is gone leads to the nearest of that node's neighbours instead.
  [[nodiscard]] std::vector<DocId> links_of(const Node& from, size_t level,
                                            const GraphIndex& index) const {
    std::vector<DocId> links;
    std::vector<const Node*> gone;
    for_each_link(from, level, [&](const Node& to) {
      is_in(to, index) ? links.push_back(*to.doc) : gone.push_back(&to);
    });
    for (const Node* gap : gone) {
      std::vector<Neighbour> beyond;
      for_each_link(*gap, level, [&](const Node& to) {
        if (is_in(to, index) && to.doc != from.doc && !contains(links, *to.doc)) {
          beyond.push_back({0, *to.doc});
        }
      });
      if (beyond.empty()) continue;
      index.space().measure(index.space().at(*from.doc), beyond);
      links.push_back(std::min_element(beyond.begin(), beyond.end())->doc);
    }
    return links;
  }

  void for_each_link(const Node& from, size_t level, const auto& visit) const {
    if (level >= from.saved.levels.size()) return;
    for (const DocId number : from.saved.levels[level].links) {
      if (const auto found = nodes_.find(number); found != nodes_.end()) visit(found->second);
    }
  }

  const size_t saved_count_;
  std::unordered_map<DocId, Node> nodes_;        // By their saved numbers.
  std::unordered_map<uint64_t, Node*> by_hash_;  // Those that have no document yet.
  std::vector<Node*> present_;
  Phase phase_ = Phase::kMatches;
  DocId next_doc_ = 0;
  size_t next_ = 0;  // Of present_.
  size_t adopted_ = 0;
};

}  // namespace dyno::vectors
