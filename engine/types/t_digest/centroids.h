// SPDX-License-Identifier: Apache-2.0
//
// A merging t-digest (Dunning and Ertl 2019), with the scale function and the buffer size of Redis.
// This is the data structure alone; digest_shares.h keeps it in a sketch.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>

#include "engine/memory/containers.h"

namespace dyno::t_digest {

// Up to this, doubles have all weights exactly.
inline constexpr uint64_t kWeightMax = uint64_t{1} << 53;

struct Centroid {
  double mean;  // Finite.
  uint64_t weight;
};

// A digest has fewer centroids than this.
[[nodiscard]] constexpr uint64_t capacity_of(uint64_t compression) {
  return 6 * compression + 10;
}

struct Centroids {
  // These two compress it first if it is full. REQUIRES: the weight stays within kWeightMax.
  void add(Centroid centroid);
  void add_all(const Centroids& compressed);
  // Sorts and merges all, unless that has been done.
  void compress();

  uint64_t compression;
  double min = std::numeric_limits<double>::max();
  double max = std::numeric_limits<double>::lowest();
  uint64_t weight = 0;
  uint64_t compressions = 0;
  size_t merged = 0;  // The first so many are sorted; the rest is the buffer.
  memory::Vector<Centroid> all = {};
};

// Answers queries by interpolation between the centroids. All answers are NaN if there are none.
class Distribution {
 public:
  explicit Distribution(Centroids centroids);

  [[nodiscard]] double size() const { return before_.back(); }
  [[nodiscard]] double min() const;
  [[nodiscard]] double max() const;
  // REQUIRES, for these two: fractions from 0 to 1.
  [[nodiscard]] double quantile(double fraction) const;
  [[nodiscard]] double trimmed_mean(double low, double high) const;
  // The fraction of smaller values, plus half of the equal ones.
  [[nodiscard]] double cdf(double value) const;

  [[nodiscard]] size_t memory_bytes() const;

 private:
  // The ranks that have the centroid's mean: its middle, or all of a single value's.
  [[nodiscard]] double first_rank(size_t index) const;
  [[nodiscard]] double last_rank(size_t index) const;

  Centroids centroids_;
  memory::Vector<double> before_;  // The weight before each centroid, and that of all.
};

}  // namespace dyno::t_digest
