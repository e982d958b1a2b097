// SPDX-License-Identifier: Apache-2.0
#include "protocol/token.h"

#include <array>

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

Token token_of(std::string_view key, const HashRule& rule) {
  std::string_view tag = hash_tag(key);
  if (rule.tokens == TokenHash::kCrc16) return token_in_redis_cluster(tag);
  return static_cast<Token>(xxh3(tag, rule.seed) >> 32);
}

KeyHash hash_key(std::string_view key, const HashRule& rule) {
  uint64_t whole = xxh3(key, rule.seed);
  KeyHash hash{static_cast<Token>(whole >> 32), static_cast<uint32_t>(whole)};
  std::string_view tag = hash_tag(key);
  if (rule.tokens == TokenHash::kCrc16) [[unlikely]] {
    hash.token = token_in_redis_cluster(tag);
  } else if (tag.size() != key.size()) {
    hash.token = static_cast<Token>(xxh3(tag, rule.seed) >> 32);
  }
  return hash;
}

}  // namespace dyno
