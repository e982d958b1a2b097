// SPDX-License-Identifier: Apache-2.0
#include "engine/search/index/vector_field.h"

#include <algorithm>
#include <cmath>

namespace dyno::search {

void VectorField::replace_row(DocId row, bool had_one, std::span<const char> vector) {
  if (had_one) {
    if (std::ranges::equal(vector, rows_.vector_at(row))) return;
    if (index_) index_->erase(row);
    rows_.erase(row);
  }
  if (vector.empty()) return;
  rows_.set(row, vector);
  if (index_) index_->add(row);
}

void VectorField::replace(DocId doc, bool had_one, std::span<const char> vectors) {
  if (!has_several_) return replace_row(doc, had_one, vectors);
  if (owned_rows_.size() <= doc) owned_rows_.resize(size_t{doc} + 1);
  memory::Vector<DocId>& owned = owned_rows_[doc];
  const size_t bytes = shape_.vector_bytes();
  const size_t count = vectors.size() / bytes;
  for (; owned.size() > count; owned.pop_back()) {
    replace_row(owned.back(), /*had_one=*/true, {});
    free_rows_.push_back(owned.back());
  }
  for (size_t i = 0; i < count; ++i) {
    const bool has_row = i < owned.size();
    if (!has_row) {
      if (free_rows_.empty()) {
        free_rows_.push_back(static_cast<DocId>(owners_.size()));
        owners_.emplace_back();
      }
      owners_[owned.emplace_back(free_rows_.back())] = doc;
      free_rows_.pop_back();
    }
    replace_row(owned[i], has_row, vectors.subspan(i * bytes, bytes));
  }
  owned.shrink_to_fit();
}

double VectorField::least_distance(const char* vector, DocId doc) const {
  double least = HUGE_VAL;
  for (const DocId row : owned_rows_[doc]) least = std::min(least, rows_.distance(vector, row));
  return least;
}

void VectorField::group_by_owner(const char* vector, std::vector<Neighbour>* found) const {
  for (Neighbour& each : *found) each.doc = owners_[each.doc];
  std::ranges::sort(*found, {}, &Neighbour::doc);
  const auto are_same = [](Neighbour a, Neighbour b) { return a.doc == b.doc; };
  found->erase(std::unique(found->begin(), found->end(), are_same), found->end());
  for (Neighbour& each : *found) each.distance = least_distance(vector, each.doc);
}

std::vector<Neighbour> VectorField::rows_of(std::span<const Neighbour> nodes, const char* vector,
                                            const Filter& filter) const {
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
  if (!has_several_) return walk_rows(vector, count, breadth, filter);
  Filter of_rows;
  if (filter) of_rows = [&](DocId row) { return filter(owners_[row]); };
  // The nearest rows may all belong to a few documents.
  for (size_t rows = count;; rows *= 4) {
    std::optional<std::vector<Neighbour>> found = walk_rows(vector, rows, breadth, of_rows);
    if (!found) return found;
    // Those that wait for the graph are all there, however far they are.
    std::sort(found->begin(), found->end());
    while (found->size() > rows && found->back().distance > (*found)[rows - 1].distance) {
      found->pop_back();
    }
    group_by_owner(vector.data(), &*found);
    if (found->size() >= count) return found;
  }
}

std::optional<std::vector<Neighbour>> VectorField::walk_rows(std::span<const char> vector,
                                                             size_t count, size_t breadth,
                                                             const Filter& filter) const {
  // What seems farther than this many times the last of the nearest is not among them.
  constexpr double kMargin = 1.04;
  if (!may_walk()) return std::nullopt;
  if (count == 0) return std::vector<Neighbour>();
  std::vector<Neighbour> nodes =
      index_->nearest(rows_.row_of(vector).data(), std::max(count, breadth), filter,
                      {.visits_max = index_->graph().size() / 2, .steps_max = SIZE_MAX});
  if (nodes.size() < count) return std::nullopt;
  const double last = nodes[count - 1].distance;
  double reach = rows_.is_quantized() ? std::max(last, last * kMargin) : last;
  // A twin may be a little nearer than its node.
  if (index_->has_twins() && shape_.metric != Metric::kInnerProduct) {
    const double slack = 4 * std::sqrt(rows_.tolerance_of(vector.data()));
    reach = std::pow(std::sqrt(std::max(0.0, reach) * kMargin) + slack, 2);
  }
  std::erase_if(nodes, [&](const Neighbour& each) { return each.distance > reach; });
  std::vector<Neighbour> found = rows_of(nodes, vector.data(), filter);
  add_waiting(vector.data(), filter, &found);
  return found;
}

std::optional<std::vector<Neighbour>> VectorField::walk_within(std::span<const char> vector,
                                                               double radius,
                                                               double epsilon) const {
  constexpr size_t kFirstBreadth = 64;
  if (!may_walk()) return std::nullopt;
  const double reach = radius + std::abs(radius) * epsilon;
  const VectorBytes row = rows_.row_of(vector);
  for (size_t breadth = kFirstBreadth; 16 * breadth < index_->graph().size(); breadth *= 4) {
    const std::vector<Neighbour> nodes = index_->graph().nearest(row.data(), breadth);
    if (nodes.size() < breadth) break;
    // The farther half of a walk's results is the less reliable.
    if (nodes[breadth / 2].distance <= reach) continue;
    std::vector<Neighbour> found = rows_of(nodes, vector.data(), {});
    add_waiting(vector.data(), {}, &found);
    std::erase_if(found, [&](const Neighbour& each) { return each.distance > radius; });
    if (has_several_) group_by_owner(vector.data(), &found);
    return found;
  }
  return std::nullopt;
}

}  // namespace dyno::search
