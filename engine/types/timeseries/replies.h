// SPDX-License-Identifier: Apache-2.0
//
// What several commands answer alike.
#pragma once

#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "engine/execution/context.h"
#include "engine/types/timeseries/arguments.h"

namespace dyno::timeseries {

inline constexpr Error kNoSeries = "ERR TSDB: the key does not exist";
inline constexpr Error kOtherType =
    "ERR WRONGTYPE Operation against a key holding the wrong kind of value";
inline constexpr Error kUnreadable = "ERR TSDB: the reply of another node cannot be understood";

// Answers with the error, if there is one, and returns whether there is.
bool refuses(Context& context, Error error);
// Null after an error.
[[nodiscard]] Series* existing_series(Key& key);

void reply_value(Reply& reply, double value);
// The time, and then the values.
void reply_row(Reply& reply, const Rows& rows, size_t index);
void reply_rows(Reply& reply, const Rows& rows);
// Of TS.GET: the first row, or an empty array.
void reply_last(Reply& reply, const Rows& rows);
// An empty value is a null.
void reply_labels(Reply& reply, std::span<const Label> labels);
// `links` are those of its links that hold.
void reply_info(Key& key, const Links& links, bool is_debug);

}  // namespace dyno::timeseries
