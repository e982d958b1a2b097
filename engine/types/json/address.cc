// SPDX-License-Identifier: Apache-2.0
#include "engine/types/json/address.h"

#include <algorithm>

#include "engine/types/byte_reader.h"

namespace dyno::json {
namespace {

constexpr size_t kLevelBytes = 16;
constexpr size_t kLevelsMax = 8;
// Between the digits of neighbours that were not inserted between others.
constexpr int64_t kDigitGap = int64_t{1} << 20;
constexpr int64_t kDigitMax = int64_t{1} << 61;
constexpr uint64_t kDigitSign = uint64_t{1} << 63;

struct Level {
  int64_t digit;
  Version version;
};

Level level_at(std::string_view id, size_t offset) {
  ByteReader in(id.substr(offset));
  const auto digit = static_cast<int64_t>(__builtin_bswap64(in.fixed<uint64_t>()) ^ kDigitSign);
  return {digit, __builtin_bswap64(in.fixed<uint64_t>())};
}

std::string with_level(std::string_view prefix, const Level& level) {
  std::string id(prefix);
  append_fixed(&id, __builtin_bswap64(static_cast<uint64_t>(level.digit) ^ kDigitSign));
  append_fixed(&id, __builtin_bswap64(level.version));
  return id;
}

bool is_digit_allowed(int64_t digit) {
  return digit >= -kDigitMax && digit <= kDigitMax;
}

bool is_element_id(std::string_view id) {
  if (id.empty() || id.size() % kLevelBytes != 0 || id.size() > kLevelsMax * kLevelBytes) {
    return false;
  }
  for (size_t at = 0; at < id.size(); at += kLevelBytes) {
    if (!is_digit_allowed(level_at(id, at).digit)) return false;
  }
  return true;
}

Step read_step(ByteReader& in) {
  const uint64_t head = in.varint();
  return {(head & 1) != 0, in.bytes(head >> 1)};
}

}  // namespace

void append_step(std::string* address, Step step) {
  append_varint(address, step.key.size() * 2 + (step.is_element ? 1 : 0));
  address->append(step.key);
}

Step take_step(std::string_view* address) {
  ByteReader in(*address);
  const Step step = read_step(in);
  *address = in.rest();
  return step;
}

std::optional<size_t> address_depth(std::string_view address) {
  size_t depth = 0;
  for (ByteReader in(address); !in.is_done(); ++depth) {
    const Step step = read_step(in);
    if (in.failed() || (step.is_element && !is_element_id(step.key))) return std::nullopt;
  }
  return depth;
}

std::string original_id(Version array, size_t index) {
  return with_level({}, {static_cast<int64_t>(index) * kDigitGap, array});
}

std::optional<size_t> original_index(Version array, std::string_view id) {
  const Level level = level_at(id, 0);
  if (id.size() != kLevelBytes || level.version != array) return std::nullopt;
  if (level.digit < 0 || level.digit % kDigitGap != 0) return std::nullopt;
  return static_cast<size_t>(level.digit / kDigitGap);
}

size_t originals_before(Version array, size_t count, std::string_view id) {
  const Level level = level_at(id, 0);
  const int64_t last = level.version < array ? level.digit - 1 : level.digit;
  return last < 0 ? 0 : std::min(count, static_cast<size_t>(last / kDigitGap) + 1);
}

Version birth_of(std::string_view id) {
  return level_at(id, id.size() - kLevelBytes).version;
}

std::optional<std::string> id_between(std::string_view left, std::string_view right,
                                      Version birth) {
  for (size_t at = 0; at < kLevelsMax * kLevelBytes; at += kLevelBytes) {
    const bool has_left = at < left.size();
    // Once the levels taken from `left` differ from those of `right`, all that follows is less.
    const bool has_right = at < right.size() && right.starts_with(left.substr(0, at));
    const int64_t low = has_left ? level_at(left, at).digit : 0;
    const int64_t high = has_right ? level_at(right, at).digit : 0;
    if (has_left && has_right && high - low < 2) continue;
    int64_t digit = low + (high - low) / 2;
    if (has_left != has_right) digit = has_left ? low + kDigitGap : high - kDigitGap;
    if (!is_digit_allowed(digit)) break;
    return with_level(left.substr(0, at), {digit, birth});
  }
  return std::nullopt;
}

}  // namespace dyno::json
