// SPDX-License-Identifier: Apache-2.0
#include "engine/types/array/array.h"

#include <algorithm>
#include <charconv>

#include "engine/execution/command.h"

namespace dyno::array {

bool read_index(Context& c, std::string_view text, uint64_t* index, uint64_t most) {
  std::optional<uint64_t> parsed = parse_uint64(text);
  if (!parsed) [[unlikely]] {
    text.remove_prefix(std::min(text.find_first_not_of(" \t\n\v\f\r"), text.size()));
    if (text.starts_with('+') || text == "-0") text.remove_prefix(1);
    parsed = parse_uint64(text);
  }
  if (parsed && *parsed <= most) [[likely]] {
    *index = *parsed;
    return true;
  }
  c.error("ERR invalid array index");
  return false;
}

bool read_span(Context& c, size_t at, Span* span) {
  return read_index(c, c.args[at], &span->from) && read_index(c, c.args[at + 1], &span->to);
}

bool read_limit(Context& c, std::string_view text, int64_t* limit) {
  if (!read_integer(c, text, limit)) return false;
  if (*limit <= 0) c.error("ERR LIMIT must be positive");
  return *limit > 0;
}

const Cells* read_array(Context& c) {
  Key key(c, c.args[1], Key::Use::kRead);
  return key.allows(kArray) ? &sparse::cells_of(key) : nullptr;
}

void reply_index(Reply& reply, uint64_t index) {
  if (index <= INT64_MAX) [[likely]]
    return reply.integer(static_cast<int64_t>(index));
  const std::string digits = std::to_string(index);
  reply.version() == 3 ? reply.raw("(" + digits + "\r\n") : reply.bulk(digits);
}

void reply_cell(Reply& reply, Cell cell) {
  Cell::Buffer buffer;
  cell.exists() ? reply.bulk(cell.view(&buffer)) : reply.null();
}

void reply_index_and_cell(Reply& reply, uint64_t index, Cell cell) {
  reply.array(2);
  reply_index(reply, index);
  reply_cell(reply, cell);
}

void refuse_arity(Context& c) {
  c.error("ERR wrong number of arguments for '" + to_lower(c.spec->name) + "' command");
}

std::optional<double> double_in(std::string_view text) {
  constexpr size_t kTextMax = 32;
  if (text.size() > kTextMax || text.find('.') == text.npos) return std::nullopt;
  double number = 0;
  const char* end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, number, std::chars_format::fixed);
  // It needs two bits of the double for a tag.
  const bool fits = error == std::errc() && stop == end && std::bit_cast<uint64_t>(number) % 4 == 0;
  return fits && text_of_double(number) == text ? std::optional(number) : std::nullopt;
}

std::string text_of_double(double number) {
  std::string text = format_double(number);
  if (text.find_first_of(".en") == text.npos) text += ".0";
  return text;
}

}  // namespace dyno::array
