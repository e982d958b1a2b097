// SPDX-License-Identifier: Apache-2.0
#include "protocol/token.h"

#include <array>

#include "protocol/key_group.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

namespace dyno {
namespace {

constexpr std::array<uint16_t, 256> kCrc16OfByte = [] {
  constexpr uint32_t kPolynomial = 0x1021;
  std::array<uint16_t, 256> table{};
  for (uint32_t byte = 0; byte < table.size(); ++byte) {
    uint32_t crc = byte << 8;
    for (int bit = 0; bit < 8; ++bit) {
      crc = (crc & 0x8000) != 0 ? crc << 1 ^ kPolynomial : crc << 1;
    }
    table[byte] = static_cast<uint16_t>(crc);
  }
  return table;
}();

Token token_in_redis_cluster(std::string_view tag) {
  uint32_t crc = 0;
  for (char c : tag) {
    crc = (crc << 8 & 0xffff) ^ kCrc16OfByte[crc >> 8 ^ static_cast<unsigned char>(c)];
  }
  return first_token_of(crc % kSlotCount);
}

Token token_in_dynomite(std::string_view tag) {
  constexpr uint32_t kMultiplier = 0x5bd1e995;
  const auto length = static_cast<uint32_t>(tag.size());
  const auto little_endian = [](std::string_view bytes) {
    uint32_t word = 0;
    for (size_t i = 0; i < bytes.size(); ++i) {
      word |= uint32_t{static_cast<unsigned char>(bytes[i])} << 8 * i;
    }
    return word;
  };
  uint32_t hash = 0xdeadbeef * length ^ length;
  for (; tag.size() >= 4; tag.remove_prefix(4)) {
    const uint32_t word = little_endian(tag.substr(0, 4)) * kMultiplier;
    hash = hash * kMultiplier ^ (word ^ word >> 24) * kMultiplier;
  }
  if (!tag.empty()) hash = (hash ^ little_endian(tag)) * kMultiplier;
  hash = (hash ^ hash >> 13) * kMultiplier;
  return hash ^ hash >> 15;
}

uint64_t xxh3(std::string_view bytes, uint64_t seed) {
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

}  // namespace

std::string_view hash_tag(std::string_view key) {
  size_t open = key.find('{');
  if (open == std::string_view::npos) return key;
  size_t close = key.find('}', open + 1);
  if (close == std::string_view::npos || close == open + 1) return key;
  return key.substr(open + 1, close - open - 1);
}

std::string_view hash_tag(std::string_view key, const HashRule& rule) {
  if (rule.tokens != TokenHash::kDynomite) return hash_tag(key);
  if (rule.tag_marks.empty()) return key;
  const size_t open = key.find(rule.tag_marks.front());
  const size_t close = open == key.npos ? open : key.find(rule.tag_marks.back(), open + 1);
  return close == key.npos ? key : key.substr(open + 1, close - open - 1);
}

std::string_view key_group_of(std::string_view key, const HashRule& rule) {
  for (const std::string& pattern : rule.groups) {
    const std::string_view group = match_key_group(pattern, key);
    if (!group.empty()) return hash_tag(key).size() == key.size() ? group : std::string_view();
  }
  return {};
}

uint64_t announced_seed(const HashRule& rule) {
  uint64_t seed = rule.seed;
  for (const std::string& pattern : rule.groups) seed = xxh3(pattern, seed);
  return rule.tag_marks.empty() ? seed : xxh3(rule.tag_marks, seed);
}

Token token_of(std::string_view key, const HashRule& rule) {
  if (rule.tokens == TokenHash::kDynomite) return token_in_dynomite(hash_tag(key, rule));
  std::string_view tag = key_group_of(key, rule);
  if (tag.empty()) tag = hash_tag(key);
  if (rule.tokens == TokenHash::kCrc16) return token_in_redis_cluster(tag);
  if (rule.tokens == TokenHash::kMurmur) return token_in_dynomite(tag);
  return static_cast<Token>(xxh3(tag, rule.seed) >> 32);
}

KeyHash hash_key(std::string_view key, const HashRule& rule) {
  uint64_t whole = xxh3(key, rule.seed);
  KeyHash hash{static_cast<Token>(whole >> 32), static_cast<uint32_t>(whole)};
  if (rule.tokens != TokenHash::kXxh3 || hash_tag(key).size() != key.size() ||
      !key_group_of(key, rule).empty()) {
    hash.token = token_of(key, rule);
  }
  return hash;
}

}  // namespace dyno
