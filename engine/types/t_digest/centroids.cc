// SPDX-License-Identifier: Apache-2.0
#include "engine/types/t_digest/centroids.h"

#include <algorithm>
#include <cmath>
#include <numbers>
#include <tuple>

namespace dyno::t_digest {
namespace {

constexpr double kNan = std::numeric_limits<double>::quiet_NaN();

// `rough` is a weighted mean of the two, in the arithmetic of Redis. That may have overflowed.
double between(double low, double high, double rough, double share_of_high) {
  return std::clamp(std::isfinite(rough) ? rough : std::lerp(low, high, share_of_high), low, high);
}

void absorb(Centroid* into, const Centroid& next) {
  into->weight += next.weight;
  const auto added = static_cast<double>(next.weight);
  const auto both = static_cast<double>(into->weight);
  const double rough = into->mean + (next.mean - into->mean) * added / both;
  into->mean = between(into->mean, next.mean, rough, added / both);
}

// A centroid may be the larger the nearer it is to the median. So the first and the last stay
// single.
void merge_neighbours(memory::Vector<Centroid>& sorted, double total, double compression) {
  const double scale = compression / (2 * std::numbers::pi * total * std::log(total));
  const auto room_at = [total](double rank) { return rank / total * (1 - rank / total); };
  size_t last = 0;
  double rank = 0;
  for (size_t i = 1; i < sorted.size(); ++i) {
    const auto both = static_cast<double>(sorted[last].weight + sorted[i].weight);
    if (both * scale <= std::min(room_at(rank), room_at(rank + both))) {
      absorb(&sorted[last], sorted[i]);
    } else {
      rank += static_cast<double>(sorted[last].weight);
      sorted[++last] = sorted[i];
    }
  }
  sorted.resize(last + 1);
}

}  // namespace

void Centroids::add(Centroid centroid) {
  if (all.size() + 1 >= capacity_of(compression)) {
    merged = 0;  // A payload may have filled it with merged centroids.
    compress();
  }
  min = std::min(min, centroid.mean);
  max = std::max(max, centroid.mean);
  weight += centroid.weight;
  all.push_back(centroid);
}

void Centroids::add_all(const Centroids& compressed) {
  compress();
  for (const Centroid& each : compressed.all) add(each);
}

void Centroids::compress() {
  if (merged == all.size()) return;
  std::ranges::sort(all, [](const Centroid& a, const Centroid& b) {
    return std::tie(a.mean, a.weight) < std::tie(b.mean, b.weight);
  });
  // One round is enough, except for huge weights at a tiny compression.
  for (auto tried = static_cast<double>(compression); all.size() > 1; tried /= 2) {
    merge_neighbours(all, static_cast<double>(weight), tried);
    if (all.size() + 1 < capacity_of(compression)) break;
  }
  merged = all.size();
  ++compressions;
}

Distribution::Distribution(Centroids centroids) : centroids_(std::move(centroids)), before_(1) {
  centroids_.compress();
  centroids_.all.shrink_to_fit();
  before_.reserve(centroids_.all.size() + 1);
  for (const Centroid& each : centroids_.all) {
    before_.push_back(before_.back() + static_cast<double>(each.weight));
  }
}

double Distribution::min() const {
  return size() == 0 ? kNan : centroids_.min;
}

double Distribution::max() const {
  return size() == 0 ? kNan : centroids_.max;
}

double Distribution::first_rank(size_t index) const {
  const uint64_t weight = centroids_.all[index].weight;
  return before_[index] + (weight == 1 ? 0 : static_cast<double>(weight) / 2);
}

double Distribution::last_rank(size_t index) const {
  return centroids_.all[index].weight == 1 ? before_[index + 1] : first_rank(index);
}

double Distribution::quantile(double fraction) const {
  const double rank = fraction * size();
  if (rank < 1) return min();
  if (rank > size() - 1) return max();
  // The first centroid that is not wholly below the rank.
  auto next = static_cast<size_t>(std::ranges::upper_bound(before_, rank) - before_.begin()) - 1;
  const auto& all = centroids_.all;
  if (next < all.size() && rank >= last_rank(next)) ++next;
  if (next >= all.size()) return all.back().mean;
  if (next == 0 || rank >= first_rank(next)) return all[next].mean;
  const double low = all[next - 1].mean;
  const double high = all[next].mean;
  const double past = rank - last_rank(next - 1);
  const double left = first_rank(next) - rank;
  return between(low, high, (low * left + high * past) / (left + past), past / (left + past));
}

double Distribution::cdf(double value) const {
  if (size() == 0) return kNan;
  if (value < min() || value > max()) return value < min() ? 0 : 1;
  const auto& all = centroids_.all;
  const auto index_of = [&all](auto found) { return static_cast<size_t>(found - all.begin()); };
  const size_t next = index_of(std::ranges::lower_bound(all, value, {}, &Centroid::mean));
  const size_t above = index_of(std::ranges::upper_bound(all, value, {}, &Centroid::mean));
  if (next == all.size() || (value == max() && before_[next] == size() - 1))
    return 1 - 0.5 / size();
  if (next != above) return (before_[next] + before_[above]) / 2 / size();
  if (next == 0) return 0.5 / size();
  const double low = all[next - 1].mean;
  const double high = all[next].mean;
  const double first = last_rank(next - 1);
  const double last = first_rank(next);
  const double step = (last - first) * (value - low) / (high - low);
  if (std::isfinite(step) && std::isfinite(high - low)) return (first + step) / size();
  return std::lerp(first, last, (value / 2 - low / 2) / (high / 2 - low / 2)) / size();
}

double Distribution::trimmed_mean(double low, double high) const {
  const double first = std::floor(size() * low);
  const double last = std::ceil(size() * high);
  double sum = 0;
  for (size_t i = 0; i < centroids_.all.size(); ++i) {
    const double inside = std::min(before_[i + 1], last) - std::max(before_[i], first);
    if (inside > 0) sum += centroids_.all[i].mean * inside;
  }
  return last > first ? sum / (last - first) : kNan;
}

size_t Distribution::memory_bytes() const {
  return centroids_.all.capacity() * sizeof(Centroid) + before_.capacity() * sizeof(double);
}

}  // namespace dyno::t_digest
