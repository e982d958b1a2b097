// SPDX-License-Identifier: Apache-2.0
#include "engine/search/query/proximity.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <functional>
#include <queue>
#include <utility>

namespace dyno::search {
namespace {

// `width` is the most by which the first and the last position may differ.
bool follow_within(std::span<const Positions> parts, int64_t width) {
  std::vector<size_t> next(parts.size());
  for (const int64_t first : parts.front()) {
    int64_t last = first;
    for (size_t i = 1; i < parts.size() && last - first <= width; ++i) {
      while (next[i] < parts[i].size() && parts[i][next[i]] < last) ++next[i];
      if (next[i] == parts[i].size()) return false;
      last = parts[i][next[i]];
    }
    if (last - first <= width) return true;
  }
  return false;
}

// One word is not enough for all parts.
bool lie_within(std::span<const Positions> parts, int64_t width) {
  using Head = std::pair<int64_t, size_t>;  // A position, and its part.
  std::priority_queue<Head, std::vector<Head>, std::greater<>> heads;
  std::vector<size_t> next(parts.size(), 1);
  int64_t last = 0;
  for (size_t i = 0; i < parts.size(); ++i) {
    heads.emplace(parts[i].front(), i);
    last = std::max(last, parts[i].front());
  }
  while (true) {
    const auto [first, part] = heads.top();
    if (first != last && last - first <= width) return true;
    if (next[part] == parts[part].size()) return false;
    const int64_t position = parts[part][next[part]++];
    heads.pop();
    heads.emplace(position, part);
    last = std::max(last, position);
  }
}

int64_t least_distance(const Positions& a, const Positions& b) {
  int64_t least = INT64_MAX;
  for (size_t i = 0, j = 0; i < a.size() && j < b.size(); ++(a[i] < b[j] ? i : j)) {
    least = std::min(least, std::abs(a[i] - b[j]));
  }
  return least;
}

}  // namespace

bool Proximity::holds_for(std::span<const Positions> parts) const {
  if (parts.size() < 2 || is_any()) return true;
  const int64_t width = slop < 0 ? INT64_MAX : slop + std::ssize(parts) - 1;
  return is_in_order ? follow_within(parts, width) : lie_within(parts, width);
}

double spread_of(std::span<const Positions> parts, size_t count) {
  double squares = 0;
  for (size_t i = 1; i < parts.size(); ++i) {
    const auto distance = static_cast<double>(least_distance(parts[i - 1], parts[i]));
    squares += distance * distance;
  }
  if (squares != 0) return std::floor(std::sqrt(squares));
  return std::max(1.0, static_cast<double>(count) - 1);
}

}  // namespace dyno::search
