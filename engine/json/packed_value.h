// SPDX-License-Identifier: Apache-2.0
//
// A JSON value in one run of bytes, which is usually shorter than its text. The same bytes are kept
// in memory, sent to replicas and stored.
//
//   value   := 0x00..0x3f                       that integer
//            | 0x40 | 0x41 | 0x42               null, false, true
//            | 0x43 svarint | 0x44 u64          an integer; one from 2^63 on
//            | 0x45 f64                         a double
//            | 0x50+scale:4 svarint             the double nearest to svarint / 10^scale
//            | 0x80+size byte[size] | 0x46 size:varint byte[size]       a string in UTF-8
//            | 0x47 size:varint count:varint value{count} index         an array
//            | 0x48 size:varint count:varint member{count} index        an object
//   member  := size:varint byte[size] value     in the order of insertion; the names differ
//   index   := offset:u32*                      from the first item; none below kIndexedCount items
//
// A container's size counts all that follows it. An array's index has every kIndexStride-th
// element, and an object's has all members in the order of their names. So a step of a path never
// reads more than a few dozen items. Fixed-size numbers are little-endian.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/json/number.h"
#include "engine/keyspace/entry.h"

namespace dyno::json {

// Containers that may lie inside each other.
inline constexpr size_t kDepthMax = 128;
// Of a packed value, and of a document with its edits.
inline constexpr size_t kDocumentBytesMax = size_t{500} << 20;

inline constexpr size_t kIndexedCount = 32;
inline constexpr size_t kIndexStride = 16;

enum class Kind : uint8_t { kNull, kBoolean, kNumber, kString, kArray, kObject };

namespace tag {
inline constexpr uint8_t kNull = 0x40;
inline constexpr uint8_t kFalse = 0x41;
inline constexpr uint8_t kTrue = 0x42;
inline constexpr uint8_t kInteger = 0x43;
inline constexpr uint8_t kLarge = 0x44;
inline constexpr uint8_t kReal = 0x45;
inline constexpr uint8_t kString = 0x46;
inline constexpr uint8_t kArray = 0x47;
inline constexpr uint8_t kObject = 0x48;
inline constexpr uint8_t kDecimal = 0x50;
inline constexpr uint8_t kDecimalEnd = 0x60;
inline constexpr uint8_t kShortString = 0x80;
}  // namespace tag

// A view of a valid value, or of none.
class Packed {
 public:
  // The items of a container, from the first on.
  class Items {
   public:
    explicit Items(Packed container) : has_names_(*container.at_ == tag::kObject) {
      uint64_t size;
      at_ = read_varint(read_varint(container.at_ + 1, &size), &left_);
    }
    [[nodiscard]] size_t left() const { return left_; }
    [[nodiscard]] const uint8_t* at() const { return at_; }
    // `name` is set only for an object. REQUIRES: left() > 0.
    Packed next(std::string_view* name = nullptr) {
      if (has_names_) {
        const std::string_view own = sized_text(at_);
        if (name != nullptr) *name = own;
        at_ = end_of(own);
      }
      const Packed item(at_);
      at_ = item.end();
      --left_;
      return item;
    }

   private:
    const uint8_t* at_;
    uint64_t left_;
    bool has_names_;
  };

  Packed() = default;
  explicit Packed(const uint8_t* at) : at_(at) {}
  explicit Packed(std::string_view bytes) : at_(reinterpret_cast<const uint8_t*>(bytes.data())) {}

  explicit operator bool() const { return at_ != nullptr; }

  [[nodiscard]] Kind kind() const {
    switch (*at_) {
      case tag::kNull:
        return Kind::kNull;
      case tag::kFalse:
      case tag::kTrue:
        return Kind::kBoolean;
      case tag::kString:
        return Kind::kString;
      case tag::kArray:
        return Kind::kArray;
      case tag::kObject:
        return Kind::kObject;
      default:
        return *at_ >= tag::kShortString ? Kind::kString : Kind::kNumber;
    }
  }
  [[nodiscard]] bool is_container() const { return *at_ == tag::kArray || *at_ == tag::kObject; }
  [[nodiscard]] std::string_view bytes() const {
    return {reinterpret_cast<const char*>(at_), static_cast<size_t>(end() - at_)};
  }
  // Containers inside each other; 0 for a scalar. Reads all of the value.
  [[nodiscard]] size_t depth() const;

  // Each of these requires its kind.
  [[nodiscard]] bool boolean() const { return *at_ == tag::kTrue; }
  [[nodiscard]] Number number() const;
  [[nodiscard]] std::string_view text() const {
    if (*at_ == tag::kString) return sized_text(at_ + 1);
    return {reinterpret_cast<const char*>(at_ + 1), static_cast<size_t>(*at_ - tag::kShortString)};
  }
  [[nodiscard]] size_t size() const { return Items(*this).left(); }
  // None if there is no such item.
  [[nodiscard]] Packed element(size_t index) const;
  [[nodiscard]] Packed member(std::string_view name) const;

  // size:varint byte[size]
  [[nodiscard]] static std::string_view sized_text(const uint8_t* at) {
    uint64_t size;
    at = read_varint(at, &size);
    return {reinterpret_cast<const char*>(at), size};
  }

 private:
  [[nodiscard]] static const uint8_t* end_of(std::string_view text) {
    return reinterpret_cast<const uint8_t*>(text.data()) + text.size();
  }
  [[nodiscard]] const uint8_t* end() const {
    const uint8_t first = *at_;
    if (first >= tag::kShortString) return at_ + 1 + (first - tag::kShortString);
    if (first <= tag::kTrue) return at_ + 1;
    if (first == tag::kLarge || first == tag::kReal) return at_ + 9;
    uint64_t number;
    const uint8_t* after = read_varint(at_ + 1, &number);
    return first == tag::kInteger || first >= tag::kDecimal ? after : after + number;
  }

  const uint8_t* at_ = nullptr;
};

// A number or a boolean with room for its bytes.
class Scalar {
 public:
  Scalar() = default;  // Null.
  explicit Scalar(const Number& number);
  explicit Scalar(bool value) : bytes_{value ? tag::kTrue : tag::kFalse} {}

  [[nodiscard]] Packed packed() const { return Packed(bytes_); }

 private:
  uint8_t bytes_[11] = {tag::kNull};
};

// The entries in the index of a container with that many items.
[[nodiscard]] inline size_t index_size(Kind kind, size_t count) {
  if (count < kIndexedCount) return 0;
  return kind == Kind::kObject ? count : (count + kIndexStride - 1) / kIndexStride;
}

// Whether bytes from elsewhere are exactly one value, of at most that depth.
[[nodiscard]] bool is_packed_value(std::string_view bytes, size_t depth_max);

}  // namespace dyno::json
