// SPDX-License-Identifier: Apache-2.0
#include "engine/search/schema/arguments.h"

#include <algorithm>

#include "protocol/words.h"

namespace dyno::search {

std::string cited(std::string_view text) {
  constexpr size_t kCitedBytesMax = 64;
  return "'" + std::string(text.substr(0, kCitedBytesMax)) + "'";
}

std::string absence_of(std::string_view feature) {
  return "ERR Dyno's search does not have " + std::string(feature);
}

bool Arguments::take(std::string_view word) {
  if (!has_more() || !is_word(args_[at_], word)) return false;
  ++at_;
  return true;
}

bool Arguments::take_any(std::initializer_list<std::string_view> words) {
  return std::ranges::any_of(words, [this](std::string_view word) { return take(word); });
}

std::string_view Arguments::text(std::string_view what) {
  if (has_more()) return args_[at_++];
  expect(what);
  return {};
}

int64_t Arguments::integer(std::string_view what, int64_t least, int64_t most) {
  const std::optional<int64_t> value = has_more() ? parse_int64(args_[at_]) : std::nullopt;
  if (!value || *value < least || *value > most) {
    expect(std::string(what) + " from " + std::to_string(least) + " to " + std::to_string(most));
    return least;
  }
  ++at_;
  return *value;
}

double Arguments::number(std::string_view what, double least, double most) {
  const std::optional<double> value = has_more() ? parse_double(args_[at_]) : std::nullopt;
  if (!value || *value < least || *value > most) {
    expect(std::string(what) + " from " + format_double(least) + " to " + format_double(most));
    return least;
  }
  ++at_;
  return *value;
}

size_t Arguments::end_of_list(std::string_view what) {
  const auto left = static_cast<int64_t>(args_.size() - std::min(at_ + 1, args_.size()));
  const auto count = static_cast<size_t>(integer("a count of " + std::string(what), 0, left));
  return at_ + count;
}

void Arguments::fail(std::string error) {
  if (error_.empty()) error_ = std::move(error);
}

void Arguments::expect(std::string_view what, std::initializer_list<std::string_view> absent) {
  for (const std::string_view word : absent) {
    if (take(word)) return fail(absence_of(word));
  }
  fail("ERR expected " + std::string(what) + " at argument " + std::to_string(at_) + ", but got " +
       (at_ < args_.size() ? cited(args_[at_]) : "nothing"));
}

void Arguments::reject(std::string_view what) {
  if (!error_.empty()) return;
  --at_;
  expect(what);
}

}  // namespace dyno::search
