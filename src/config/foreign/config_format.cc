// SPDX-License-Identifier: Apache-2.0
#include "src/config/foreign/config_format.h"

#include <algorithm>

#include "protocol/words.h"
#include "src/config/text_file.h"

namespace dyno {
namespace {

std::string_view first_content(std::string_view source) {
  if (source.starts_with(kByteOrderMark)) source.remove_prefix(kByteOrderMark.size());
  for (std::string_view line : plain_words(source, "\r\n")) {
    line = after_blanks(line);
    if (!line.empty() && line.front() != '#') return line;
  }
  return {};
}

}  // namespace

ConfigFormat format_of_config(std::string_view path, std::string_view source) {
  if (path.ends_with(".toml")) return ConfigFormat::kToml;
  const std::string_view line = first_content(source);
  size_t end = 0;
  while (end < line.size() && line[end] != '=' && line[end] != ':' &&
         blank_length(line.substr(end)) == 0) {
    ++end;
  }
  const std::string_view rest = after_blanks(line.substr(end));
  if (line.starts_with('[') || rest.starts_with('=')) return ConfigFormat::kToml;
  // "bind ::1" is no key of YAML.
  const bool is_yaml_key = line.substr(end).starts_with(':') || without_margins(rest) == ":";
  if (path.ends_with(".yml") || path.ends_with(".yaml") || line.starts_with("---") || is_yaml_key) {
    return ConfigFormat::kDynomite;
  }
  const bool is_named_redis = path.ends_with("redis.conf") || path.ends_with("valkey.conf");
  return line.empty() && !is_named_redis ? ConfigFormat::kToml : ConfigFormat::kRedis;
}

}  // namespace dyno
