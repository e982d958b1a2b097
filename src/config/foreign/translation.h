// SPDX-License-Identifier: Apache-2.0
//
// What a configuration for redis-server or for Dynomite says, in the names of Dyno's settings.
// The table (config.h) then judges the values, as it does those of any other source.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace dyno {

struct TranslatedSetting {
  std::string place;  // "redis.conf:12", "flag --port"
  std::string name;   // Any spelling that the table knows.
  std::string text;
  size_t words = 1;  // That the text was written as. A setting that takes a text needs one.
};

inline constexpr std::string_view kExpectedOneWord =
    "expected one value; a value with a space needs quotes, and a comment a line of its own";

struct Translation {
  void set(std::string place, std::string_view name, std::string text) {
    settings.push_back({std::move(place), std::string(name), std::move(text)});
  }
  void refuse(const std::string& place, std::string_view name, std::string_view why) {
    errors.push_back(place + ": " + std::string(name) + ": " + std::string(why));
  }

  std::vector<TranslatedSetting> settings;  // A later one wins.
  std::vector<std::string> errors;          // Each begins with its place.
  // By name, those that the other program has. Their texts are literals.
  std::vector<std::pair<std::string_view, std::string_view>> defaults;
  std::vector<std::string> notices;
  std::vector<std::string> ignored;  // Names of what has no meaning here.
  bool lacks_seeds = false;          // Florida has them, and was not asked.
};

}  // namespace dyno
