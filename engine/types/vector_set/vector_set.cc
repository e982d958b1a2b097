// SPDX-License-Identifier: Apache-2.0
#include "engine/types/vector_set/vector_set.h"

#include <algorithm>
#include <atomic>
#include <cmath>

#include "engine/json/text_reader.h"
#include "engine/keyspace/keyspace.h"

namespace dyno::vector_set {
namespace {

// A walk measures about so many vectors for each node whose links it follows.
constexpr size_t kVisitsPerStep = 16;

std::atomic<uint64_t> sets_made{0};

bool has_links(const Links& links) {
  return std::ranges::any_of(links, [](const auto& level) { return !level.empty(); });
}

// Links both ways, unless they are linked or one has `most` links.
void join(std::vector<DocId>& of_a, DocId a, std::vector<DocId>& of_b, DocId b, size_t most) {
  if (of_a.size() >= most || of_b.size() >= most || std::ranges::count(of_a, b) != 0) return;
  of_a.push_back(b);
  of_b.push_back(a);
}

}  // namespace

VectorSet::VectorSet(const Shape& shape)
    : shape_(shape),
      id_(sets_made.fetch_add(1, std::memory_order_relaxed)),
      rows_(Rows::make(shape)) {}

// --- Elements -----------------------------------------------------------------------------------

uint32_t VectorSet::Traits::position(const Node* node) {
  return element_position(node->name());
}

const Element* VectorSet::find(std::string_view name) const {
  const uint64_t* word = table_.find(element_position(name), name);
  return word == nullptr ? nullptr : Names::node(*word);
}

const Element& VectorSet::insert(std::string_view name) {
  const Element& element = *elements_.emplace_hint(elements_.end(), name);
  table_.insert(element_position(name), const_cast<Element*>(&element));
  if (free_.empty()) {
    element.doc_ = static_cast<DocId>(by_doc_.size());
    by_doc_.push_back(&element);
  } else {
    element.doc_ = free_.back();
    free_.pop_back();
    by_doc_[element.doc_] = &element;
  }
  text_bytes_ += name.size();
  return element;
}

const Element& VectorSet::put(std::string_view name, const Embedding& embedding) {
  const Element* old = find(name);
  const Element& element = old != nullptr ? *old : insert(name);
  const bool moves = old == nullptr || rows_->bytes_at(element.doc_) != embedding.bytes;
  if (moves && old != nullptr && index_) index_->erase(element.doc_);
  if (moves || element.range_ != embedding.range) rows_->set(element.doc_, embedding);
  if (moves && index_) index_->add(element.doc_);
  element.norm_ = embedding.norm;
  element.range_ = embedding.range;
  ++put_count_;
  if (size() > kGraphlessMax) make_graph();
  return element;
}

void VectorSet::set_attributes(const Element& element, std::string_view attributes) {
  if (attributes == element.attributes()) return;
  json::Builder parsed;
  const bool is_object = !attributes.empty() && json::read_text(attributes, &parsed).empty() &&
                         parsed.packed().kind() == json::Kind::kObject;
  const std::string_view packed = is_object ? parsed.bytes() : std::string_view();
  memory::Text texts(attributes.size() + packed.size(), '\0');
  std::ranges::copy(packed, std::ranges::copy(attributes, texts.begin()).out);
  attribute_count_ += (texts.empty() ? 0 : 1);
  attribute_count_ -= (element.texts_.empty() ? 0 : 1);
  text_bytes_ += texts.size() - element.texts_.size();
  element.texts_.swap(texts);
  element.attribute_bytes_ = static_cast<uint32_t>(attributes.size());
}

void VectorSet::erase(const Element& element) {
  if (index_) index_->erase(element.doc_);
  rows_->erase(element.doc_);
  by_doc_[element.doc_] = nullptr;
  free_.push_back(element.doc_);
  set_attributes(element, {});
  text_bytes_ -= element.name().size();
  const uint32_t position = element_position(element.name());
  table_.erase(position, table_.find(position, element.name()));
  elements_.erase(elements_.find(element));
}

std::unique_ptr<VectorSet> VectorSet::copy() const {
  auto fresh = std::make_unique<VectorSet>(shape_);
  std::vector<DocId> numbers(by_doc_.size());
  for (const Element& element : elements_) {
    const Element& added = fresh->put(element.name(), embedding_of(element));
    fresh->set_attributes(added, element.attributes());
    numbers[element.doc_] = added.doc_;
  }
  fresh->put_count_ = put_count_;
  if (size() <= kGraphlessMax) return fresh;
  std::vector<Links> old = mutual_links();
  std::vector<Links> links;
  links.reserve(size());
  for (const Element& element : elements_) {
    for (std::vector<DocId>& level : links.emplace_back(std::move(old[element.doc_]))) {
      for (DocId& doc : level) doc = numbers[doc];
    }
  }
  fresh->restore_graph(links);
  return fresh;
}

bool VectorSet::destroy_some(size_t count) {
  count = std::max<size_t>(count, 1);
  if (index_ && !index_->destroy_some(count)) return false;
  for (; count > 0 && !elements_.empty(); --count) {
    rows_->erase(elements_.begin()->doc_);
    elements_.erase(elements_.begin());
  }
  return elements_.empty();
}

size_t VectorSet::memory_bytes() const {
  constexpr size_t kTableBytes = 10;
  size_t each = sizeof(Element) + memory::kTreeNodeBytes + kTableBytes + rows_->row_bytes();
  if (index_) each += memory::kTreeNodeBytes + 2 * sizeof(uint64_t);
  return sizeof(*this) + size() * each + text_bytes_ + by_doc_.capacity() * sizeof(void*) +
         free_.capacity() * sizeof(DocId) + (index_ ? index_->graph().memory_bytes() : 0);
}

// --- Searches -----------------------------------------------------------------------------------

// Keeps the nearest of the elements that it is offered.
class VectorSet::Nearest {
 public:
  Nearest(const VectorSet& set, const char* row, size_t count)
      : set_(set), row_(row), count_(count) {
    matches_.reserve(count);
  }

  [[nodiscard]] bool is_full() const { return matches_.size() == count_; }
  void clear() { matches_.clear(); }
  void offer(DocId doc) {
    const Match match{set_.rows_->distance(row_, doc), set_.by_doc_[doc]};
    if (is_full()) {
      if (!Before()(match, matches_.front())) return;
      std::ranges::pop_heap(matches_, Before());
      matches_.pop_back();
    }
    matches_.push_back(match);
    std::ranges::push_heap(matches_, Before());
  }
  [[nodiscard]] std::vector<Match> take() {
    std::ranges::sort(matches_, Before());
    return std::move(matches_);
  }

 private:
  struct Before {
    bool operator()(const Match& a, const Match& b) const {
      if (a.distance != b.distance) return a.distance < b.distance;
      return a.element->name() < b.element->name();
    }
  };

  const VectorSet& set_;
  const char* const row_;
  const size_t count_;
  std::vector<Match> matches_;  // A heap, with the farthest on top.
};

bool VectorSet::passes(DocId doc, const Filter* filter) const {
  if (filter == nullptr) return true;
  const Element& element = at(doc);
  const std::string_view packed = std::string_view(element.texts_).substr(element.attribute_bytes_);
  return !element.texts_.empty() &&
         filter->passes(packed.empty() ? json::Packed() : json::Packed(packed));
}

void VectorSet::walk(const char* row, const Search& search, Nearest* found) const {
  // By how much a rough distance may err, in parts of itself and in all.
  constexpr double kMargin = 1.04;
  constexpr double kSlack = 0.01;
  vectors::Graph::Filter filter;
  vectors::Graph::Effort effort = vectors::Graph::kAnyEffort;
  if (search.filter != nullptr) {
    filter = [&](DocId doc) { return passes(doc, search.filter); };
    effort.steps_max = search.filter_steps;
  }
  double reach = HUGE_VAL;
  const size_t breadth = std::max(search.breadth, search.count);
  for (const vectors::Neighbour& node : index_->nearest(row, breadth, filter, effort)) {
    if (node.distance > reach) break;
    if (passes(node.doc, search.filter)) found->offer(node.doc);
    size_t twins = 0;
    for (const DocId twin : index_->twins_of(node.doc)) {
      if (!passes(twin, search.filter)) continue;
      found->offer(twin);
      if (++twins == search.count) break;
    }
    if (found->is_full()) reach = std::min(reach, node.distance * kMargin + kSlack);
  }
  for (const DocId doc : index_->waiting()) {
    if (passes(doc, search.filter)) found->offer(doc);
  }
}

std::vector<Match> VectorSet::nearest(const Embedding& query, const Search& search) const {
  const vectors::VectorBytes row = rows_->row_of(query);
  Nearest found(*this, row.data(), std::min(search.count, size()));
  const size_t steps_of_scan = size() / kVisitsPerStep;
  if (index_ && !search.is_exact && std::max(search.breadth, search.count) < steps_of_scan) {
    walk(row.data(), search, &found);
    const bool is_spent = search.filter != nullptr && search.filter_steps < steps_of_scan;
    if (found.is_full() || is_spent) return found.take();
    found.clear();
  }
  for (DocId doc = 0; doc < by_doc_.size(); ++doc) {
    if (by_doc_[doc] != nullptr && passes(doc, search.filter)) found.offer(doc);
  }
  return found.take();
}

// --- The graph ----------------------------------------------------------------------------------

// More gain nothing, and each takes memory in all nodes.
size_t VectorSet::graph_links() const {
  return std::min<size_t>(shape_.links, 128);
}

void VectorSet::begin_graph() {
  constexpr size_t kBuildingBreadth = 200;
  index_.emplace(*rows_, graph_links(), kBuildingBreadth);
}

void VectorSet::make_graph() {
  if (index_) return;
  begin_graph();
  for (const Element& element : elements_) index_->add(element.doc_);
}

void VectorSet::link(const Element& element, size_t breadth) {
  if (index_ && index_->waiting().contains(element.doc_)) index_->link(element.doc_, breadth);
}

void VectorSet::link_all() {
  make_graph();
  while (link_next()) {
  }
}

void VectorSet::unlink_all() {
  index_.reset();
  if (size() > kGraphlessMax) make_graph();
}

Links VectorSet::links_of(const Element& element) {
  size() <= 2 * kGraphlessMax ? link_all() : link(element, 0);
  const DocId node = index_->node_of(element.doc_);
  if (node != element.doc_) return {{node}};
  Links links;
  for (int level = 0; level <= index_->graph().level_of(node); ++level) {
    const std::span<const DocId> targets = index_->graph().links_of(node, level);
    links.emplace_back(targets.begin(), targets.end());
  }
  const memory::Set<DocId>& twins = index_->twins_of(node);
  if (!twins.empty()) links.front().push_back(*twins.begin());
  return links;
}

std::vector<Links> VectorSet::mutual_links() const {
  std::vector<Links> all(by_doc_.size());
  if (!index_) return all;
  const vectors::Graph& graph = index_->graph();
  std::vector<DocId> nodes;
  for (DocId doc = 0; doc < by_doc_.size(); ++doc) {
    if (!graph.has(doc)) continue;
    nodes.push_back(doc);
    all[doc].resize(static_cast<size_t>(graph.level_of(doc)) + 1);
    DocId last = doc;
    for (const DocId twin : index_->twins_of(doc)) {
      join(all[last].front(), last, all[twin].emplace_back(), twin, SIZE_MAX);
      last = twin;
    }
  }
  for (size_t level = 0; !nodes.empty(); ++level) {
    const size_t most = (level == 0 ? 3 : 2) * graph_links();
    // Each gets its first few links before any gets the others, so that hubs leave nobody alone.
    const auto join_first = [&](size_t count) {
      for (const DocId doc : nodes) {
        const std::span<const DocId> targets = graph.links_of(doc, static_cast<int>(level));
        for (const DocId target : targets.first(std::min(count, targets.size()))) {
          join(all[doc][level], doc, all[target][level], target, most);
        }
      }
    };
    for (const size_t count : {size_t{1}, size_t{4}, SIZE_MAX}) join_first(count);
    std::erase_if(nodes, [&](DocId doc) { return all[doc].size() == level + 1; });
  }
  return all;
}

void VectorSet::restore_graph(const std::vector<Links>& links) {
  begin_graph();
  std::vector<DocId> linked;
  for (DocId doc = 0; doc < links.size(); ++doc) {
    has_links(links[doc]) ? linked.push_back(doc) : index_->add(doc);
  }
  std::ranges::stable_sort(linked, std::greater(), [&](DocId doc) { return links[doc].size(); });
  for (const DocId doc : linked) index_->restore(doc, static_cast<int>(links[doc].size()) - 1);
  for (const DocId doc : linked) {
    for (size_t level = 0; level < links[doc].size(); ++level) {
      index_->restore_links(doc, static_cast<int>(level), links[doc][level]);
    }
  }
}

}  // namespace dyno::vector_set
