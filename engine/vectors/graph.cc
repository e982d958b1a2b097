// SPDX-License-Identifier: Apache-2.0
#include "engine/vectors/graph.h"

#include <algorithm>
#include <cmath>
#include <optional>
#include <queue>
#include <utility>

#include "protocol/check.h"

namespace dyno::vectors {
namespace {

// The nodes that this thread's present walk has seen.
class Visited {
 public:
  static Visited& anew(size_t nodes) {
    static thread_local Visited visited;
    if (++visited.walk_ == 0) {
      visited.marks_.clear();
      visited.walk_ = 1;
    }
    if (visited.marks_.size() < nodes) visited.marks_.resize(nodes);
    return visited;
  }
  [[nodiscard]] bool add(DocId doc) { return std::exchange(marks_[doc], walk_) != walk_; }

 private:
  std::vector<uint16_t> marks_;
  uint16_t walk_ = 0;
};

// What a walk has found, and where it has yet to go on, in heaps. Nodes that fail the filter only
// lead the way.
class WideFront {
 public:
  WideFront(size_t breadth, const Graph::Filter& filter) : breadth_(breadth), filter_(filter) {}

  // Only what is nearer is of use.
  [[nodiscard]] double bound() const {
    return found_.size() == breadth_ ? found_.front().distance : HUGE_VAL;
  }
  void add(Neighbour each) {
    if (each.distance >= bound()) return;
    open_.push(each);
    if (filter_ && !filter_(each.doc)) return;
    if (found_.size() == breadth_) {
      std::pop_heap(found_.begin(), found_.end());
      found_.pop_back();
    }
    found_.push_back(each);
    std::push_heap(found_.begin(), found_.end());
  }
  [[nodiscard]] std::optional<DocId> take_next() {
    if (open_.empty() || open_.top().distance > bound()) return std::nullopt;
    const DocId doc = open_.top().doc;
    open_.pop();
    return doc;
  }
  [[nodiscard]] std::vector<Neighbour> take_found() {
    std::sort(found_.begin(), found_.end());
    return std::move(found_);
  }

 private:
  struct Farther {
    bool operator()(const Neighbour& a, const Neighbour& b) const { return b < a; }
  };

  const size_t breadth_;
  const Graph::Filter& filter_;
  std::priority_queue<Neighbour, std::vector<Neighbour>, Farther> open_;
  std::vector<Neighbour> found_;  // With the farthest on top.
};

// The same without a filter, in one sorted array. Heaps spend most of a short walk on branches that
// the processor cannot foresee.
class NarrowFront {
 public:
  static constexpr size_t kBreadthMax = 512;

  explicit NarrowFront(size_t breadth) : breadth_(breadth) {}

  [[nodiscard]] double bound() const {
    return size_ == breadth_ ? places_[size_ - 1].distance : HUGE_VAL;
  }
  void add(Neighbour each) {
    size_t at = 0;
    for (size_t left = size_ + 1; left > 1; left -= left / 2) {
      at += places_[at + left / 2 - 1].distance <= each.distance ? left / 2 : 0;
    }
    std::copy_backward(places_ + at, places_ + size_, places_ + size_ + 1);
    places_[at] = {each.distance, each.doc, true};
    size_ = std::min(size_ + 1, breadth_);
    next_ = std::min(next_, at);
  }
  [[nodiscard]] std::optional<DocId> take_next() {
    while (next_ < size_ && !places_[next_].is_open) ++next_;
    if (next_ == size_) return std::nullopt;
    places_[next_].is_open = false;
    return places_[next_++].doc;
  }
  [[nodiscard]] std::vector<Neighbour> take_found() const {
    std::vector<Neighbour> found(size_);
    for (size_t i = 0; i < size_; ++i) found[i] = {places_[i].distance, places_[i].doc};
    return found;
  }

 private:
  struct Place {
    double distance;
    DocId doc;
    bool is_open;
  };

  const size_t breadth_;
  size_t size_ = 0;
  size_t next_ = 0;  // None before it is open.
  Place places_[kBreadthMax + 1];
};

}  // namespace

const DocId* Graph::list_of(DocId doc, int level) const {
  return level == 0 ? base_.data() + doc * (2 * links_ + 1)
                    : nodes_[doc].upper.data() + static_cast<size_t>(level - 1) * (links_ + 1);
}

DocId* Graph::list_of(DocId doc, int level) {
  return const_cast<DocId*>(std::as_const(*this).list_of(doc, level));
}

std::span<const DocId> Graph::links_of(DocId doc, int level) const {
  const DocId* list = list_of(doc, level);
  return {list + 1, list[0]};
}

bool Graph::has_link(DocId from, DocId to, int level) const {
  const std::span<const DocId> links = links_of(from, level);
  return std::ranges::find(links, to) != links.end();
}

void Graph::link(DocId from, DocId to, int level) {
  DocId* list = list_of(from, level);
  DYNO_CHECK(list[0] < links_max(level) && from != to);
  list[++list[0]] = to;
  nodes_[to].sources.push_back(from);
}

void Graph::unlink(DocId from, DocId to, int level) {
  DocId* list = list_of(from, level);
  *std::find(list + 1, list + list[0], to) = list[list[0]];
  --list[0];
  memory::Vector<DocId>& sources = nodes_[to].sources;
  const auto source = std::ranges::find(sources, from);
  DYNO_CHECK(source != sources.end());
  *source = sources.back();
  sources.pop_back();
}

void Graph::keep_diverse(std::vector<Neighbour>* candidates, size_t count) const {
  const size_t least = links_ / 2;
  std::vector<Neighbour> covered;
  size_t kept = 0;
  for (size_t i = 0; i < candidates->size() && kept < count; ++i) {
    const Neighbour each = (*candidates)[i];
    const char* row = rows_.at(each.doc);
    const auto covers = [&](const Neighbour& other) {
      return rows_.rough_distance(row, other.doc) < each.distance;
    };
    if (std::ranges::none_of(std::span(*candidates).first(kept), covers)) {
      (*candidates)[kept++] = each;
    } else if (kept + covered.size() < least) {
      covered.push_back(each);
    }
  }
  candidates->resize(kept);
  covered.resize(std::min(covered.size(), least - std::min(least, kept)));
  candidates->insert(candidates->end(), covered.begin(), covered.end());
}

void Graph::offer_link(DocId from, DocId to, int level) {
  const std::span<const DocId> links = links_of(from, level);
  if (links.size() < links_max(level)) return link(from, to, level);
  const std::vector<DocId> before(links.begin(), links.end());
  const char* row = rows_.at(from);
  std::vector<Neighbour> kept = {{0, to}};
  for (const DocId each : before) kept.push_back({0, each});
  rows_.measure(row, kept);
  std::sort(kept.begin(), kept.end());
  keep_diverse(&kept, links_max(level));
  const auto stays = [&](DocId doc) {
    return std::ranges::find(kept, doc, &Neighbour::doc) != kept.end();
  };
  for (const DocId each : before) {
    if (!stays(each)) unlink(from, each, level);
  }
  if (stays(to)) link(from, to, level);
}

void Graph::restore(DocId doc, int level) {
  DYNO_CHECK(!has(doc) && level >= 0 && level <= kLevelMax);
  if (nodes_.size() <= doc) {
    nodes_.resize(size_t{doc} + 1);
    base_.resize(nodes_.size() * (2 * links_ + 1));
  }
  if (level > top_level()) entry_ = doc;
  ++size_;
  nodes_[doc].level = level;
  nodes_[doc].upper.assign(static_cast<size_t>(level) * (links_ + 1), 0);
}

void Graph::restore_links(DocId from, int level, std::span<const DocId> targets) {
  if (level_of(from) < level) return;
  std::vector<Neighbour> kept;
  for (const DocId to : targets) {
    if (to != from && level_of(to) >= level) kept.push_back({0, to});
  }
  if (kept.size() > links_max(level)) {
    rows_.measure(rows_.at(from), kept);
    std::sort(kept.begin(), kept.end());
    keep_diverse(&kept, links_max(level));
  }
  for (const Neighbour& each : kept) {
    if (!has_link(from, each.doc, level)) offer_link(from, each.doc, level);
  }
}

std::optional<DocId> Graph::insert(DocId doc, double tolerance, size_t breadth) {
  breadth = breadth == 0 ? breadth_ : std::max(breadth, links_);
  int level = 0;
  for (; level < kLevelMax; ++level) {
    draws_ = draws_ * 6364136223846793005U + 1442695040888963407U;
    if ((draws_ >> 33) % links_ != 0) break;
  }
  const int top = top_level();
  const char* row = rows_.at(doc);
  std::vector<std::vector<Neighbour>> by_level;  // From the top down.
  Neighbour start = top < 0 ? Neighbour() : descend(row, level);
  for (int at = std::min(level, top); at >= 0; --at) {
    start = by_level.emplace_back(walk(row, start, at, breadth, {}, kAnyEffort)).front();
    if (start.distance < tolerance) return start.doc;
  }
  restore(doc, level);
  int at = std::min(level, top);
  for (std::vector<Neighbour>& near : by_level) {
    keep_diverse(&near, links_);
    for (const Neighbour& each : near) {
      link(doc, each.doc, at);
      offer_link(each.doc, doc, at);
    }
    --at;
  }
  return std::nullopt;
}

// Each source gets the nearest of the targets that it lacks, and each target the nearest source.
void Graph::bridge(DocId gone, int level) {
  const std::span<const DocId> links = links_of(gone, level);
  const std::vector<DocId> targets(links.begin(), links.end());
  for (const DocId target : targets) unlink(gone, target, level);
  const std::vector<DocId> sources(nodes_[gone].sources.begin(), nodes_[gone].sources.end());
  constexpr Neighbour kNobody{HUGE_VAL, 0};
  std::vector<Neighbour> best_sources(targets.size(), kNobody);
  std::vector<Neighbour> lacking(targets.size());
  for (const DocId source : sources) __builtin_prefetch(list_of(source, 0));
  for (const DocId source : sources) {
    if (nodes_[source].level < level || !has_link(source, gone, level)) continue;
    unlink(source, gone, level);
    Visited& linked = Visited::anew(nodes_.size());
    (void)linked.add(source);
    for (const DocId each : links_of(source, level)) (void)linked.add(each);
    size_t count = 0;
    for (const DocId target : targets) {
      lacking[count].doc = target;
      count += linked.add(target);
    }
    rows_.measure(rows_.at(source), std::span(lacking).first(count));
    Neighbour best = kNobody;
    for (size_t i = 0, next = 0; next < count; ++i) {
      if (targets[i] != lacking[next].doc) continue;
      best = std::min(best, lacking[next]);
      best_sources[i] = std::min(best_sources[i], {lacking[next++].distance, source});
    }
    if (best < kNobody) link(source, best.doc, level);
  }
  for (size_t i = 0; i < targets.size(); ++i) {
    const DocId source = best_sources[i].doc;
    if (best_sources[i] < kNobody && !has_link(source, targets[i], level)) {
      offer_link(source, targets[i], level);
    }
  }
}

void Graph::erase(DocId doc) {
  DYNO_CHECK(has(doc));
  const int top = nodes_[doc].level;
  if (doc == entry_ && !links_of(doc, top).empty()) entry_ = links_of(doc, top).front();
  for (int level = top; level >= 0; --level) bridge(doc, level);
  DYNO_CHECK(nodes_[doc].sources.empty());
  nodes_[doc] = Node();
  --size_;
  if (doc != entry_) return;
  entry_ = static_cast<DocId>(std::ranges::max_element(nodes_, {}, &Node::level) - nodes_.begin());
}

size_t Graph::memory_bytes() const {
  // Lists of sources are about as long as those of links, and have room to grow.
  return nodes_.capacity() * sizeof(Node) + (base_.capacity() + size_ * 2 * links_) * sizeof(DocId);
}

bool Graph::destroy_some(size_t count) {
  nodes_.resize(nodes_.size() - std::min(count, nodes_.size()));
  return nodes_.empty();
}

Neighbour Graph::descend(const char* row, int level) const {
  Neighbour best{rows_.rough_distance(row, entry_), entry_};
  std::vector<Neighbour> near;
  near.reserve(links_);
  for (int at = nodes_[entry_].level; at > level;) {
    const DocId before = best.doc;
    near.clear();
    for (const DocId each : links_of(before, at)) near.push_back({0, each});
    rows_.measure(row, near);
    for (const Neighbour& each : near) best = std::min(best, each);
    if (best.doc == before) --at;
  }
  return best;
}

// The loops count instead of branching, and each has its reads of memory under way together.
template <class Front>
std::vector<Neighbour> Graph::walk_with(Front& front, const char* row, Neighbour start, int level,
                                        Effort effort) const {
  Visited& visited = Visited::anew(nodes_.size());
  (void)visited.add(start.doc);
  front.add(start);
  std::vector<Neighbour> fresh(links_max(level));
  size_t visits = 0;
  while (const std::optional<DocId> next = front.take_next()) {
    size_t count = 0;
    for (const DocId each : links_of(*next, level)) {
      fresh[count].doc = each;
      count += visited.add(each);
    }
    if ((visits += count) > effort.visits_max) return {};
    rows_.measure(row, std::span(fresh).first(count));
    const double bound = front.bound();
    size_t near = 0;
    for (size_t i = 0; i < count; ++i) {
      const Neighbour each = fresh[i];
      fresh[near] = each;
      near += each.distance < bound;
    }
    for (size_t i = 0; i < near; ++i) {
      const DocId* list = list_of(fresh[i].doc, level);
      __builtin_prefetch(list);
      __builtin_prefetch(list + links_);
      front.add(fresh[i]);
    }
    if (--effort.steps_max == 0) break;
  }
  return front.take_found();
}

std::vector<Neighbour> Graph::walk(const char* row, Neighbour start, int level, size_t breadth,
                                   const Filter& filter, Effort effort) const {
  if (filter || breadth > NarrowFront::kBreadthMax) {
    WideFront front(breadth, filter);
    return walk_with(front, row, start, level, effort);
  }
  NarrowFront front(breadth);
  return walk_with(front, row, start, level, effort);
}

std::vector<Neighbour> Graph::nearest(const char* row, size_t breadth, const Filter& filter,
                                      Effort effort) const {
  if (size_ == 0 || breadth == 0) return {};
  return walk(row, descend(row, 0), 0, breadth, filter, effort);
}

}  // namespace dyno::vectors
