// SPDX-License-Identifier: Apache-2.0
//
// What a replica keeps beside a series to merge it.
//
// A timestamp for each sample would take several times the memory of the samples. So a sample has
// one only until no earlier write is on its way. Then it is *settled*: it counts as written at
// `settled`, which loses to every write that is yet to come, and beats any that is repeated. The
// digest therefore has the values of samples, and not their timestamps.
#pragma once

#include <array>
#include <bit>
#include <cstdint>
#include <span>

#include "engine/replica/part_ops.h"
#include "engine/types/timeseries/cuts.h"
#include "engine/types/timeseries/series.h"

namespace dyno::timeseries {

struct SeriesRecord final : PartRecord {
  struct Written {
    Stamp stamp = 0;  // 0: the section has its defaults.
    uint64_t hash = 0;
  };

  [[nodiscard]] bool empty() const override { return born.latest == 0; }
  [[nodiscard]] Births births() const override { return born; }

  [[nodiscard]] Written& written(Section section) { return sections[static_cast<size_t>(section)]; }
  // The detail of the key's one term, if the samples have this sum of hashes.
  [[nodiscard]] uint64_t detail(uint64_t of_samples) const;
  void count_in(Sample sample) {
    sum_of_samples += hash_of(sample);
    ++sample_count;
  }
  void count_out(Sample sample) {
    sum_of_samples -= hash_of(sample);
    --sample_count;
  }
  // Changes the values of the samples, which ascend.
  void set_stamps(std::span<Sample> samples, Stamp stamp);
  // As PartOps::collect().
  PartsCollected settle(Stamp horizon);

  Births born;  // The oldest may have been replaced since.
  uint64_t sum_of_samples = 0;
  uint64_t sample_count = 0;
  uint64_t logged_parts = 0;  // Since the disk last got the whole state.
  Stamp settled = 0;
  Stamp oldest_unsettled = UINT64_MAX;
  Samples stamps;  // Of the samples that are not settled, as the bits of values.
  Cuts cuts;
  std::array<Written, std::size(kSections)> sections;
};

// Looks up the timestamps of existing samples. The record must not change meanwhile.
class StampFinder {
 public:
  explicit StampFinder(const SeriesRecord& record)
      : settled_(record.settled), finder_(record.stamps) {}

  [[nodiscard]] Stamp find(Time time) {
    const std::optional<double> bits = finder_.find(time);
    return bits ? std::bit_cast<Stamp>(*bits) : settled_;
  }

 private:
  Stamp settled_;
  SampleFinder finder_;
};

}  // namespace dyno::timeseries
