// SPDX-License-Identifier: Apache-2.0
#include "protocol/redis_version.h"

#include <algorithm>
#include <utility>

#include "protocol/check.h"
#include "protocol/words.h"

namespace dyno {
namespace {

std::string& redis_version_of_process() {
  static std::string version(kDefaultRedisVersion);
  return version;
}

}  // namespace

std::optional<int> redis_version_number(std::string_view text) {
  const std::vector<std::string_view> parts = plain_words(text, ".");
  if (parts.size() != 3 || std::ranges::count(text, '.') != 2) return std::nullopt;
  int number = 0;
  for (const std::string_view part : parts) {
    const int64_t value = parse_int64(part).value_or(-1);
    if (value < 0 || value > 255) return std::nullopt;
    number = number << 8 | static_cast<int>(value);
  }
  return number;
}

const std::string& announced_redis_version() {
  return redis_version_of_process();
}

void announce_redis_version(std::string version) {
  DYNO_CHECK(redis_version_number(version).has_value());
  redis_version_of_process() = std::move(version);
}

}  // namespace dyno
