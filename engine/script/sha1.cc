// SPDX-License-Identifier: Apache-2.0
#include "engine/script/sha1.h"

#include <array>
#include <bit>
#include <cstdint>

namespace dyno {
namespace {

constexpr size_t kSha1BlockBytes = 64;

using Sha1State = std::array<uint32_t, 5>;

void add_block(Sha1State* digest, const char* block) {
  std::array<uint32_t, 80> words;
  for (size_t i = 0; i < 16; ++i) {
    words[i] = 0;
    for (size_t j = 0; j < 4; ++j)
      words[i] = words[i] << 8 | static_cast<uint8_t>(block[4 * i + j]);
  }
  for (size_t i = 16; i < words.size(); ++i) {
    words[i] = std::rotl(words[i - 3] ^ words[i - 8] ^ words[i - 14] ^ words[i - 16], 1);
  }
  auto [a, b, c, d, e] = *digest;
  for (size_t i = 0; i < words.size(); ++i) {
    uint32_t mixed = 0;
    if (i < 20) {
      mixed = ((b & c) | (~b & d)) + 0x5A827999;
    } else if (i < 40) {
      mixed = (b ^ c ^ d) + 0x6ED9EBA1;
    } else if (i < 60) {
      mixed = ((b & c) | (b & d) | (c & d)) + 0x8F1BBCDC;
    } else {
      mixed = (b ^ c ^ d) + 0xCA62C1D6;
    }
    uint32_t next = std::rotl(a, 5) + mixed + e + words[i];
    e = d;
    d = c;
    c = std::rotl(b, 30);
    b = a;
    a = next;
  }
  const Sha1State added = {a, b, c, d, e};
  for (size_t i = 0; i < added.size(); ++i) (*digest)[i] += added[i];
}

}  // namespace

std::string sha1_hex(std::string_view text) {
  Sha1State digest = {0x67452301, 0xEFCDAB89, 0x98BADCFE, 0x10325476, 0xC3D2E1F0};
  const uint64_t bits = uint64_t{8} * text.size();
  for (; text.size() >= kSha1BlockBytes; text.remove_prefix(kSha1BlockBytes)) {
    add_block(&digest, text.data());
  }
  std::string rest(text);
  rest.push_back('\x80');
  while (rest.size() % kSha1BlockBytes != kSha1BlockBytes - sizeof(bits)) rest.push_back('\0');
  for (int shift = 56; shift >= 0; shift -= 8) rest.push_back(static_cast<char>(bits >> shift));
  for (size_t at = 0; at < rest.size(); at += kSha1BlockBytes) add_block(&digest, rest.data() + at);

  std::string hex;
  for (uint32_t word : digest) {
    for (int shift = 28; shift >= 0; shift -= 4) hex += "0123456789abcdef"[word >> shift & 15];
  }
  return hex;
}

}  // namespace dyno
