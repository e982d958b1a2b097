// SPDX-License-Identifier: Apache-2.0
//
// AROP: one result for the elements of a range. Those that are no numbers are passed over by the
// operations that need numbers.
#include <algorithm>
#include <cmath>
#include <cstdio>
#include <functional>

#include "engine/types/array/array.h"
#include "protocol/extended.h"
#include "protocol/words.h"

namespace dyno::array {
namespace {

enum class Operation : uint8_t { kSum, kMin, kMax, kAnd, kOr, kXor, kMatch, kUsed };
constexpr std::string_view kOperationNames[] = {"SUM", "MIN", "MAX",   "AND",
                                                "OR",  "XOR", "MATCH", "USED"};

// Every int64 is exact as a long double.
std::optional<long double> number_in(Cell cell) {
  if (cell.is_integer()) return static_cast<long double>(cell.integer());
  Cell::Buffer buffer;
  const std::string_view text = cell.view(&buffer);
  if (const std::optional<double> number = double_in(text)) return *number;
  return parse_long_double(text);
}

// Without its fraction.
std::optional<int64_t> integer_in(Cell cell) {
  if (cell.is_integer()) return cell.integer();
  const std::optional<long double> number = number_in(cell);
  const bool fits = number && *number >= INT64_MIN && *number <= INT64_MAX;
  return fits ? std::optional(static_cast<int64_t>(*number)) : std::nullopt;
}

// Computes in integers for as long as the elements and the result are such, which is several times
// as fast. `exactly` changes its first argument, or returns false.
template <class Exactly, class Combine>
void reply_number(Reply& reply, const Cells& cells, Span span, Exactly exactly, Combine combine) {
  bool has_integer = false;
  int64_t integer = 0;
  std::optional<uint64_t> rest;
  cells.scan(span, [&](uint64_t index, Cell cell) {
    if (!cell.is_integer() || (has_integer && !exactly(&integer, cell.integer()))) {
      rest = index;
      return false;
    }
    if (!has_integer) integer = cell.integer();
    has_integer = true;
    return true;
  });
  std::optional<long double> result;
  if (has_integer) result = static_cast<long double>(integer);
  if (rest) {
    cells.scan({*rest, span.to}, [&](uint64_t, Cell cell) {
      const std::optional<long double> number = number_in(cell);
      if (number) result = result ? combine(*result, *number) : *number;
      return true;
    });
  }
  if (!result) return reply.null();
  if (std::isnan(*result)) return reply.bulk("nan");
  char text[40];
  reply.bulk({text, static_cast<size_t>(std::snprintf(text, sizeof(text), "%.17Lg", *result))});
}

template <class Better>
void reply_best(Reply& reply, const Cells& cells, Span span, Better is_better) {
  const auto keep = [is_better](int64_t* best, int64_t next) {
    if (is_better(next, *best)) *best = next;
    return true;
  };
  reply_number(reply, cells, span, keep, [is_better](long double best, long double next) {
    return is_better(next, best) ? next : best;
  });
}

void reply_sum(Reply& reply, const Cells& cells, Span span) {
  const auto add = [](int64_t* sum, int64_t next) {
    int64_t result = 0;
    if (__builtin_add_overflow(*sum, next, &result)) return false;
    *sum = result;
    return true;
  };
  reply_number(reply, cells, span, add, Extended::add);
}

template <class Combine>
void reply_bits(Reply& reply, const Cells& cells, Span span, Combine combine) {
  std::optional<int64_t> bits;
  cells.scan(span, [&](uint64_t, Cell cell) {
    const std::optional<int64_t> next = integer_in(cell);
    if (next) bits = bits ? combine(*bits, *next) : *next;
    return true;
  });
  bits ? reply.integer(*bits) : reply.null();
}

template <class Test>
void reply_count(Reply& reply, const Cells& cells, Span span, Test test) {
  int64_t count = 0;
  cells.scan(span, [&](uint64_t, Cell cell) {
    count += test(cell) ? 1 : 0;
    return true;
  });
  reply.integer(count);
}

void reply_matches(Reply& reply, const Cells& cells, Span span, std::string_view wanted) {
  const std::optional<int64_t> integer = parse_int64(wanted);
  reply_count(reply, cells, span, [&](Cell cell) {
    Cell::Buffer buffer;
    return cell.is_integer() ? integer == cell.integer() : cell.view(&buffer) == wanted;
  });
}

}  // namespace

void aggregate(Context& c) {
  Span span;
  if (!read_span(c, 2, &span)) return;
  const auto* name = std::ranges::find_if(
      kOperationNames, [&c](std::string_view each) { return is_word(c.args[4], each); });
  if (name == std::end(kOperationNames)) return c.error("ERR unknown operation");
  const auto operation = static_cast<Operation>(name - kOperationNames);
  if (operation == Operation::kMatch) {
    if (c.args.size() != 6) return c.error("ERR MATCH requires a value argument");
  } else if (c.args.size() != 5) {
    return refuse_arity(c);
  }
  const Cells* cells = read_array(c);
  if (cells == nullptr) return;
  switch (operation) {
    case Operation::kSum:
      return reply_sum(c.reply, *cells, span);
    case Operation::kMin:
      return reply_best(c.reply, *cells, span, std::less());
    case Operation::kMax:
      return reply_best(c.reply, *cells, span, std::greater());
    case Operation::kAnd:
      return reply_bits(c.reply, *cells, span, std::bit_and());
    case Operation::kOr:
      return reply_bits(c.reply, *cells, span, std::bit_or());
    case Operation::kXor:
      return reply_bits(c.reply, *cells, span, std::bit_xor());
    case Operation::kMatch:
      return reply_matches(c.reply, *cells, span, c.args[5]);
    case Operation::kUsed:
      return reply_count(c.reply, *cells, span, [](Cell) { return true; });
  }
}

}  // namespace dyno::array
