// SPDX-License-Identifier: Apache-2.0
//
// The values of rdb.save and import.source, in the syntax of Redis, and those that name a bucket.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dyno {

inline constexpr std::string_view kRdbFilenameDefault = "dump.rdb";
// In the directory of every durable single node: see src/transfer/formats/known_rdb.h.
inline constexpr std::string_view kKnownRdbFile = "known-rdb";

struct SaveRule {
  int64_t seconds = 0;
  int64_t changes = 0;
};

// "3600 1 300 100". An empty text has no rules.
[[nodiscard]] std::optional<std::vector<SaveRule>> parse_save_rules(std::string_view text);

struct SourceAddress {
  std::string host;
  uint16_t port = 0;
  bool operator==(const SourceAddress&) const = default;
};

// "host port", or an address as in client.listen.
[[nodiscard]] std::optional<SourceAddress> parse_source_address(std::string_view text);
// Empty, or "no one".
[[nodiscard]] bool names_no_source(std::string_view text);

struct BucketPlace {
  std::string bucket;
  std::string prefix;  // Empty, or it ends with a slash.
};

// These follow "expected".
inline constexpr char kBucketUrlForm[] =
    "s3://BUCKET/PREFIX, with names of letters, digits, '.', '_' and '-'";
inline constexpr char kS3EndpointForm[] =
    "the store's address, as https://HOST or http://HOST:PORT";
inline constexpr char kS3RegionForm[] = "a name such as eu-central-1";

// It is meant as a URL, and not as a directory.
[[nodiscard]] bool names_bucket(std::string_view path);
[[nodiscard]] std::optional<BucketPlace> parse_bucket_url(std::string_view url);
[[nodiscard]] bool is_s3_endpoint(std::string_view url);
// Of a bucket, a region, or a part of a prefix. It needs no escapes in a URL.
[[nodiscard]] bool is_s3_name(std::string_view name);

}  // namespace dyno
