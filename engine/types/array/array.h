// SPDX-License-Identifier: Apache-2.0
//
// Arrays: strings at indexes from 0 to 2^64 - 2. Each element is a cell (sparse/cells.h), and the
// header is the cursor: the index that ARINSERT writes next. A key has at least one element.
//
// This is what the files of the type share.
#pragma once

#include <optional>

#include "engine/types/rdb_ops.h"
#include "engine/types/sparse/cell_key.h"

namespace dyno::array {

using sparse::Cell;
using sparse::Cells;
using sparse::Span;

inline constexpr Type kArray{16};
inline constexpr sparse::Kind kKind{kArray, "sliced-array", /*may_be_empty=*/false};
inline constexpr uint64_t kIndexMax = UINT64_MAX - 1;

extern const RdbOps kRdbOps;

// Those that read arguments answer with an error if they return false or null.
[[nodiscard]] bool read_index(Context& context, std::string_view text, uint64_t* index,
                              uint64_t most = kIndexMax);
// The arguments at `at` and after it.
[[nodiscard]] bool read_span(Context& context, size_t at, Span* span);
[[nodiscard]] bool read_limit(Context& context, std::string_view text, int64_t* limit);
// The array of the first argument, valid until the command changes a key.
[[nodiscard]] const Cells* read_array(Context& context);

void reply_index(Reply& reply, uint64_t index);
// Null for a hole.
void reply_cell(Reply& reply, Cell cell);
void reply_index_and_cell(Reply& reply, uint64_t index, Cell cell);
void refuse_arity(Context& context);

// Redis keeps some decimal fractions as doubles, which shows in sums and in the RDB form. Nothing
// for any other text.
[[nodiscard]] std::optional<double> double_in(std::string_view text);
[[nodiscard]] std::string text_of_double(double number);

// Bodies of AROP and ARGREP.
void aggregate(Context& context);
void grep(Context& context);

}  // namespace dyno::array
