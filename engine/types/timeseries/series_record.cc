// SPDX-License-Identifier: Apache-2.0
#include "engine/types/timeseries/series_record.h"

#include <utility>

namespace dyno::timeseries {

uint64_t SeriesRecord::detail(uint64_t of_samples) const {
  uint64_t sum = of_samples;
  for (size_t i = 0; i < sections.size(); ++i) {
    sum +=
        hash_of({static_cast<Time>(sections[i].stamp), std::bit_cast<double>(sections[i].hash)}) *
        (2 * i + 3);
  }
  return sum;
}

void SeriesRecord::set_stamps(std::span<Sample> samples, Stamp stamp) {
  for (Sample& sample : samples) sample.value = std::bit_cast<double>(stamp);
  stamps.put(samples);
  oldest_unsettled = std::min(oldest_unsettled, stamp);
}

PartsCollected SeriesRecord::settle(Stamp horizon) {
  cuts.forget_below(horizon + 1);
  if (oldest_unsettled <= horizon) {
    Samples left;
    oldest_unsettled = UINT64_MAX;
    stamps.scan({}, Samples::Order::kForward, [&](std::span<Sample> some) {
      for (const Sample each : some) {
        if (each.bits() <= horizon) {
          settled = std::max(settled, each.bits());
        } else {
          oldest_unsettled = std::min(oldest_unsettled, each.bits());
          left.put(each);
        }
      }
      return true;
    });
    std::swap(stamps, left);
  }
  // On disk, a part takes twenty times the bytes of a settled sample. So this keeps the key's
  // record small, and costs less than writing the parts has.
  constexpr uint64_t kPartsMin = 256;
  constexpr uint64_t kSamplesPerPart = 8;
  constexpr uint64_t kRewrittenSamplesMax = uint64_t{1} << 23;
  const bool rewrites =
      sample_count <= kRewrittenSamplesMax &&
      logged_parts >= kPartsMin + sample_count / kSamplesPerPart + 2 * stamps.size();
  if (rewrites) logged_parts = stamps.size();
  return {.waits = !stamps.empty() || !cuts.empty(), .forgot = rewrites};
}

}  // namespace dyno::timeseries
