// SPDX-License-Identifier: Apache-2.0
//
// Makes a packed value (packed_value.h) from its parts, in the order of its text.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

#include "engine/json/packed_value.h"
#include "protocol/byte_buffer.h"

namespace dyno::json {

class Builder {
 public:
  // The memory of one serves the thread's next.
  Builder();
  Builder(const Builder&) = delete;
  Builder& operator=(const Builder&) = delete;
  ~Builder();

  void add(Packed value) { out_.append(value.bytes()); }
  void add(const Scalar& value) {
    std::memcpy(out_.reserve(sizeof(value)), &value, sizeof(value));
    out_.commit(value.packed().bytes().size());
  }
  // The double nearest to digits / 10^scale. REQUIRES: |digits| < 2^53, scale < 16.
  void add_decimal(int64_t digits, size_t scale) {
    add_tagged(static_cast<uint8_t>(tag::kDecimal + scale), zigzag(digits));
  }
  void add_string(std::string_view text) {
    if (text.size() < 128) {
      out_.push_back(static_cast<char>(tag::kShortString + text.size()));
    } else {
      add_tagged(tag::kString, text.size());
    }
    out_.append(text);
  }
  // Precedes each value of an object. Of members with one name, the last is kept, in the place of
  // the first.
  void add_name(std::string_view name) {
    add_varint(name.size());
    out_.append(name);
  }

  // Begins an array or an object. close() takes the result, and the number of items added since.
  [[nodiscard]] size_t open(Kind kind);
  // Without `may_repeat`, the names are known to differ.
  void close(size_t opened, size_t count, bool may_repeat = true);
  // The items that have been added to an open container, and their removal.
  [[nodiscard]] std::string_view items(size_t opened) const;
  void drop_items(size_t opened);

  // For writing bytes in place.
  [[nodiscard]] char* reserve(size_t size) { return out_.reserve(size); }
  void commit(size_t size) { out_.commit(size); }

  // These are valid until the next change.
  [[nodiscard]] std::string_view bytes() const { return out_.view(); }
  [[nodiscard]] Packed packed() const { return Packed(out_.view()); }

  // Begins another value; keeps the memory unless it is large.
  void clear();

 private:
  void add_varint(uint64_t value) {
    auto* at = reinterpret_cast<uint8_t*>(out_.reserve(10));
    out_.commit(static_cast<size_t>(write_varint(at, value) - at));
  }
  void add_tagged(uint8_t first, uint64_t value) {
    out_.push_back(static_cast<char>(first));
    add_varint(value);
  }
  [[nodiscard]] const uint8_t* at(size_t offset) const;
  void index_elements(size_t first, size_t count);
  // False, without a change, if a name is repeated.
  [[nodiscard]] bool index_members(size_t first, size_t count);
  // Returns the number of members left.
  [[nodiscard]] size_t drop_repeated_members(size_t first, size_t count);

  ByteBuffer out_;
};

}  // namespace dyno::json
