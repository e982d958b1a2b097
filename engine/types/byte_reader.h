// SPDX-License-Identifier: Apache-2.0
//
// Reads numbers and texts from bytes that may be malformed, and appends numbers. The forms are
// varints as in entry.h, fixed-size numbers in little-endian order, texts after their size.
#pragma once

#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>

#include "engine/keyspace/entry.h"

namespace dyno {

// After the first failure, every read gives zero or nothing. So a caller asks once, at the end.
class ByteReader {
 public:
  explicit ByteReader(std::string_view bytes) : rest_(bytes) {}

  [[nodiscard]] bool failed() const { return failed_; }
  // All was read, without a failure.
  [[nodiscard]] bool is_done() const { return !failed_ && rest_.empty(); }
  [[nodiscard]] std::string_view rest() const { return rest_; }

  std::string_view bytes(uint64_t size) {
    if (size > rest_.size()) return fail();
    const std::string_view taken(rest_.data(), size);
    rest_.remove_prefix(size);
    return taken;
  }
  std::string_view sized() { return bytes(varint()); }
  template <class T>
  T fixed() {
    T value{};
    const std::string_view taken = bytes(sizeof(T));
    if (!taken.empty()) std::memcpy(&value, taken.data(), sizeof(T));
    return value;
  }
  uint64_t varint() {
    uint64_t value = 0;
    for (int shift = 0; shift < 64 && !rest_.empty(); shift += 7) {
      const auto byte = static_cast<uint8_t>(rest_[0]);
      rest_.remove_prefix(1);
      value |= static_cast<uint64_t>(byte & 127) << shift;
      if (byte < 128) return value;
    }
    fail();
    return 0;
  }

 private:
  std::string_view fail() {
    failed_ = true;
    rest_.remove_prefix(rest_.size());
    return rest_;
  }

  std::string_view rest_;
  bool failed_ = false;
};

inline void append_varint(std::string* out, uint64_t value) {
  uint8_t bytes[10];
  out->append(reinterpret_cast<const char*>(bytes),
              static_cast<size_t>(write_varint(bytes, value) - bytes));
}
template <class T>
void append_fixed(std::string* out, T value) {
  out->append(reinterpret_cast<const char*>(&value), sizeof(value));
}

}  // namespace dyno
