// SPDX-License-Identifier: Apache-2.0
//
// The parts of a series. Each stands for itself, as a field of a hash does, and makes the key
// exist. At each time the latest sample wins, unless a later cut covers it.
//
//   name                     value
//   'H'                                       only makes the key exist
//   'M' section:u8           series.h
//   'S' time                 f64              a sample
//   'R' first length         chunk.h          samples, all with the part's timestamp
//   'C' first length                          a cut: earlier samples of the range are removed
//
// Numbers are varints. A range ends at first + length.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "engine/replica/delta/part.h"
#include "engine/types/timeseries/series.h"

namespace dyno::timeseries {

extern const PartFormat kPartFormat;

struct PartName {
  enum Kind : char {
    kHead = 'H',
    kSection = 'M',
    kSample = 'S',
    kRun = 'R',
    kCut = 'C',
    // No part: it has a name of another kind after it, and then what that has replaced.
    kBeforeImage = 'U',
  };

  [[nodiscard]] static PartName of(Section section) { return {kSection, {}, section}; }
  [[nodiscard]] static PartName of(std::span<const Sample> samples) {
    return {samples.size() == 1 ? kSample : kRun, {samples.front().time, samples.back().time}};
  }
  // Takes one from the front of the bytes. Never kBeforeImage.
  [[nodiscard]] static std::optional<PartName> take(std::string_view* bytes);
  [[nodiscard]] static std::optional<PartName> read(std::string_view name);

  [[nodiscard]] bool has_times() const { return kind != kHead && kind != kSection; }
  [[nodiscard]] std::string text() const;

  Kind kind = kHead;
  TimeRange times = {};
  Section section = Section::kSettings;
};

// The value of a kSample or kRun part, and back. The samples are none if it is malformed.
[[nodiscard]] std::string part_value(std::span<const Sample> samples);
[[nodiscard]] std::span<Sample> samples_of_part(const PartName& name, std::string_view value,
                                                Block* block);
// Between two values of a section with the same timestamp, the greater hash wins.
[[nodiscard]] uint64_t section_hash(std::string_view bytes);

}  // namespace dyno::timeseries
