// SPDX-License-Identifier: Apache-2.0
//
// The ID of a stream's entry, which clients write as "ms-seq".
#pragma once

#include <array>
#include <charconv>
#include <compare>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>

namespace dyno {

struct StreamId {
  static constexpr size_t kBytes = 16;
  using TextBuffer = std::array<char, 41>;

  uint64_t ms = 0;
  uint64_t seq = 0;

  [[nodiscard]] static constexpr StreamId max() { return {UINT64_MAX, UINT64_MAX}; }

  // Nothing at the ends of the range.
  [[nodiscard]] std::optional<StreamId> next() const {
    if (*this == max()) return std::nullopt;
    return seq == UINT64_MAX ? StreamId{ms + 1, 0} : StreamId{ms, seq + 1};
  }
  [[nodiscard]] std::optional<StreamId> previous() const {
    if (*this == StreamId{}) return std::nullopt;
    return seq == 0 ? StreamId{ms - 1, UINT64_MAX} : StreamId{ms, seq - 1};
  }

  [[nodiscard]] std::string_view text(TextBuffer* buffer) const {
    constexpr size_t kDigitsMax = 20;
    char* at = std::to_chars(buffer->data(), buffer->data() + kDigitsMax, ms).ptr;
    *at++ = '-';
    return {buffer->data(), std::to_chars(at, at + kDigitsMax, seq).ptr};
  }
  [[nodiscard]] std::string text() const {
    TextBuffer buffer;
    return std::string(text(&buffer));
  }

  // Both numbers in big-endian, so that the bytes sort as the IDs do.
  void append_bytes(std::string* out) const {
    const uint64_t words[] = {__builtin_bswap64(ms), __builtin_bswap64(seq)};
    out->append(reinterpret_cast<const char*>(words), kBytes);
  }
  // REQUIRES: there are kBytes.
  [[nodiscard]] static StreamId of_bytes(std::string_view bytes) {
    uint64_t words[2];
    std::memcpy(words, bytes.data(), kBytes);
    return {__builtin_bswap64(words[0]), __builtin_bswap64(words[1])};
  }

  friend auto operator<=>(const StreamId&, const StreamId&) = default;
};

// Both ends are included. It is empty if `last` is less than `first`.
struct IdRange {
  StreamId first = {};
  StreamId last = StreamId::max();

  [[nodiscard]] static IdRange after(StreamId id) {
    const std::optional<StreamId> next = id.next();
    return next ? IdRange{*next} : IdRange{id, {}};
  }
  [[nodiscard]] bool empty() const { return last < first; }
};

}  // namespace dyno
