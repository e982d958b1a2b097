// SPDX-License-Identifier: Apache-2.0
#include "src/config/transfer_values.h"

#include <algorithm>

#include "protocol/number.h"
#include "protocol/words.h"
#include "src/config/config_value.h"
#include "src/config/listen_address.h"

namespace dyno {

std::optional<std::vector<SaveRule>> parse_save_rules(std::string_view text) {
  const std::vector<std::string> words = split_config_list(text);
  if (words.size() % 2 != 0) return std::nullopt;
  std::vector<SaveRule> rules;
  for (size_t i = 0; i < words.size(); i += 2) {
    const auto seconds = parse_int64(words[i]);
    const auto changes = parse_int64(words[i + 1]);
    if (!seconds || !changes || *seconds < 1 || *changes < 0) return std::nullopt;
    rules.push_back({*seconds, *changes});
  }
  return rules;
}

std::optional<SourceAddress> parse_source_address(std::string_view text) {
  // The host appears in INFO and in the name of a file.
  const auto is_odd = [](char ch) { return ch < ' ' || ch == '/' || ch == '\x7f'; };
  if (std::ranges::any_of(text, is_odd)) return std::nullopt;
  const std::vector<std::string> words = split_config_list(text);
  if (words.size() == 1) {
    const std::optional<ListenAddress> address = parse_listen_address(words[0]);
    if (!address || address->host.empty()) return std::nullopt;
    return SourceAddress{address->host, static_cast<uint16_t>(address->port)};
  }
  const auto port = words.size() == 2 ? parse_int64(words[1]) : std::nullopt;
  if (!port || *port < 0 || *port > UINT16_MAX) return std::nullopt;
  return SourceAddress{words[0], static_cast<uint16_t>(*port)};
}

bool names_no_source(std::string_view text) {
  const std::vector<std::string> words = split_config_list(text);
  return words.empty() ||
         (words.size() == 2 && is_word(words[0], "NO") && is_word(words[1], "ONE"));
}

bool names_bucket(std::string_view path) {
  return path.find("://") != path.npos;
}

bool is_s3_name(std::string_view name) {
  constexpr std::string_view kAllowed =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
  return name.find_first_not_of(kAllowed) == name.npos && name.find_first_not_of('.') != name.npos;
}

std::optional<BucketPlace> parse_bucket_url(std::string_view url) {
  constexpr std::string_view kScheme = "s3://";
  if (!url.starts_with(kScheme)) return std::nullopt;
  const std::vector<std::string_view> names = plain_words(url.substr(kScheme.size()), "/");
  if (names.empty() || !std::ranges::all_of(names, is_s3_name)) return std::nullopt;
  BucketPlace place{std::string(names[0]), ""};
  for (size_t i = 1; i < names.size(); ++i) place.prefix.append(names[i]).append("/");
  return place;
}

bool is_s3_endpoint(std::string_view url) {
  if (!url.starts_with("https://") && !url.starts_with("http://")) return false;
  url.remove_prefix(url.find("//") + 2);
  if (url.ends_with('/')) url.remove_suffix(1);
  const std::vector<std::string_view> parts = plain_words(url, "[:]");
  return !parts.empty() && std::ranges::all_of(parts, is_s3_name);
}

}  // namespace dyno
