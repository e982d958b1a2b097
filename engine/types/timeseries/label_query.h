// SPDX-License-Identifier: Apache-2.0
//
// The arguments of the commands that find series by their labels.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/types/timeseries/arguments.h"
#include "engine/types/timeseries/label_filter.h"

namespace dyno::timeseries {

// It refers to the arguments.
struct LabelQuery {
  enum class Kind : uint8_t {
    kKeys,    // TS.QUERYINDEX
    kNames,   // TS.QUERYLABELS LABELS
    kValues,  // TS.QUERYLABELS VALUES
    kLast,    // TS.MGET
    kRange,   // TS.MRANGE and TS.MREVRANGE
  };

  // Of the whole command, which may be any words.
  [[nodiscard]] Error read(Args args);
  [[nodiscard]] bool needs_samples() const { return kind >= Kind::kLast; }

  Kind kind = Kind::kKeys;
  LabelFilter filter;
  Query query;
  std::string_view label;  // Of VALUES, or of GROUPBY.
  std::optional<Aggregator> reducer;
  bool with_labels = false;
  bool excludes_empty = false;
  std::vector<std::string_view> selected_labels;

 private:
  [[nodiscard]] Error read_labels_query(Args words);
  [[nodiscard]] Error read_options(Args words);
  [[nodiscard]] Error read_filter(Args conditions);
  [[nodiscard]] Error take_own_option(Args* words);
  [[nodiscard]] Error check_options() const;
};

}  // namespace dyno::timeseries
