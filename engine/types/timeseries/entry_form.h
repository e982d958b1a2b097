// SPDX-License-Identifier: Apache-2.0
//
// A series in the keyspace, and the changes that commands make to it, with their effects.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "engine/execution/context.h"
#include "engine/keyspace/value.h"
#include "engine/types/timeseries/series.h"

namespace dyno::timeseries {

inline constexpr Type kTimeSeries{10};
inline constexpr std::string_view kModuleName = "TSDB-TYPE";

extern const ValueOps kValueOps;

// REQUIRES: an entry of the type whose value is in memory, or paged.
[[nodiscard]] inline Series& series_in(const Entry* entry) {
  return *entry->large<Series>();
}
[[nodiscard]] Entry* make_entry(int db, std::string_view name, std::unique_ptr<Series> series);

// The `count` of a kPart effect. All but the first are recorded before the change, and have
// `at_head` if that may have to be undone.
enum class Change : uint8_t {
  kCreated,  // The whole series is new.
  kSample,   // position, score; is_new, or else score_before.
  kErased,   // The samples of range_of() the effect.
  kTrimmed,  // Likewise, for the retention.
  kSection,  // position: the Section; value: its bytes.
};
[[nodiscard]] TimeRange range_of(const Effect& effect);

// None of these calls Key::changed().
void create_series(Key& key, std::unique_ptr<Series> series);
// `before` is the value that the series has at that time.
void put_sample(Key& key, Sample sample, std::optional<double> before);
// REQUIRES: the change is kErased or kTrimmed.
void erase_samples(Key& key, TimeRange range, Change change);
// REQUIRES: the bytes are well formed.
void put_section(Key& key, Section section, std::string_view bytes);

}  // namespace dyno::timeseries
