// SPDX-License-Identifier: Apache-2.0
#include "engine/types/lzf.h"

#include <cstdint>
#include <cstring>

namespace dyno {
namespace {

// Three bytes of the stream give at most 264.
constexpr size_t kGrowthMax = 88;

}  // namespace

std::optional<std::string> decompress_lzf(std::string_view stream, size_t size) {
  if (size / kGrowthMax > stream.size()) return std::nullopt;
  std::string out(size, '\0');
  size_t written = 0;
  auto byte_at = [&](size_t at) { return static_cast<uint8_t>(stream[at]); };
  for (size_t at = 0; at < stream.size();) {
    size_t control = byte_at(at++);
    char* const to = out.data() + written;
    if (control < 32) {
      size_t literal = control + 1;
      if (literal > stream.size() - at || literal > size - written) return std::nullopt;
      std::memcpy(to, stream.data() + at, literal);
      written += literal;
      at += literal;
      continue;
    }
    size_t length = control >> 5;
    if (length == 7) {
      if (at == stream.size()) return std::nullopt;
      length += byte_at(at++);
    }
    length += 2;
    if (at == stream.size()) return std::nullopt;
    size_t offset = ((control & 31) << 8) + byte_at(at++) + 1;
    if (offset > written || length > size - written) return std::nullopt;
    const char* const from = to - offset;
    if (offset >= length) {
      std::memcpy(to, from, length);
    } else {
      // A run repeats what it has just written.
      for (size_t i = 0; i < length; ++i) to[i] = from[i];
    }
    written += length;
  }
  if (written != size) return std::nullopt;
  return out;
}

}  // namespace dyno
