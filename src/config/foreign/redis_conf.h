// SPDX-License-Identifier: Apache-2.0
//
// The syntax of redis.conf: a directive on each line, with words that are quoted as in redis-cli.
// Knows no directive but `include`, and `dir`, to which its path is relative.
#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace dyno {

struct RedisDirective {
  std::string place;  // "redis.conf:12", "flag --port"
  std::string name;   // In lower case, with dashes for underscores.
  std::vector<std::string> words;
  size_t offset = 0;  // Of its line in the source, and the length with the line's end.
  size_t length = 0;
};

struct RedisConf {
  std::vector<RedisDirective> directives;
  std::vector<std::string> errors;  // Each begins with its place.
};

// Touches no file; `path` is for the places.
[[nodiscard]] RedisConf parse_redis_conf(const std::string& path, std::string_view source);

// Each `include` is replaced by the directives of the files that it names.
[[nodiscard]] RedisConf with_included_files(RedisConf conf);

// The source with each of `changed` at its end, and without the lines that these supersede.
// REQUIRES: `conf` was parsed from `source`.
[[nodiscard]] std::string edit_redis_conf(
    std::string_view source, const RedisConf& conf, std::span<const RedisDirective> changed,
    const std::function<bool(const RedisDirective&)>& is_superseded);

}  // namespace dyno
