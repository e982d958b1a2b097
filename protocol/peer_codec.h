// SPDX-License-Identifier: Apache-2.0
//
// The two codecs for the visit() of message structs (peer_message.h): one writes the fields it
// visits, one reads them. The reader refuses counts and sizes that the remaining bytes cannot hold
// before it allocates anything for them.
#pragma once

#include <bit>
#include <cstring>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "protocol/database.h"
#include "protocol/peer_message.h"

namespace dyno {

static_assert(std::endian::native == std::endian::little);

class BodyWriter {
 public:
  explicit BodyWriter(std::string* out) : out_(out) {}

  template <class... Fields>
  void operator()(Fields&... fields) {
    (write(fields), ...);
  }
  // Extensions, after all fields.
  void rest(std::string_view extensions) { out_->append(extensions); }
  void require(bool /*holds*/) const {}
  void database(DatabaseIndex db) { append_database(db, out_); }

 private:
  template <class Number>
  requires std::is_arithmetic_v<Number>
  void write(Number number) { out_->append(reinterpret_cast<const char*>(&number), sizeof number); }
  void write(bool flag) { out_->push_back(flag ? 1 : 0); }
  void write(std::string_view bytes) {
    // Or the few bytes that follow a large value would make the string copy it once more.
    constexpr size_t kLargeBytes = size_t{1} << 20;
    if (bytes.size() >= kLargeBytes) out_->reserve(out_->size() + bytes.size() + bytes.size() / 16);
    write(static_cast<uint32_t>(bytes.size()));
    out_->append(bytes);
  }
  void write(std::string& bytes) { write(std::string_view(bytes)); }
  template <class Enum>
  requires std::is_enum_v<Enum>
  void write(Enum value) { write(static_cast<std::underlying_type_t<Enum>>(value)); }
  template <class Item>
  void write(std::vector<Item>& items) {
    write(static_cast<uint32_t>(items.size()));
    for (Item& item : items) write(item);
  }
  template <class Body>
  requires std::is_class_v<Body>
  void write(Body& body) { body.visit(*this); }

  std::string* out_;
};

class BodyReader {
 public:
  explicit BodyReader(std::string_view bytes) : rest_(bytes) {}

  template <class... Fields>
  void operator()(Fields&... fields) {
    (read(fields), ...);
  }
  // Leaves the extensions to finish(), which checks their tags.
  void rest(std::string_view& extensions) const { extensions = rest_; }
  // Refuses the body unless something holds of the fields read so far.
  void require(bool holds) { good_ = good_ && holds; }
  void database(DatabaseIndex& db) {
    db = take_database(&rest_).value_or(kDatabaseCount);
    require(db < kDatabaseCount);
  }
  [[nodiscard]] bool is_good() const { return good_; }
  [[nodiscard]] bool has_more() const { return good_ && !rest_.empty(); }
  // True if all fields were there and only extensions with skippable tags follow.
  [[nodiscard]] bool finish() {
    constexpr uint8_t kSkippedTags = 128;
    uint8_t tag = 0;
    std::string_view value;
    while (next_extension(&tag, &value)) {
      if (tag < kSkippedTags) good_ = false;
    }
    return good_;
  }
  // False when no extension is left, or the next one is broken.
  bool next_extension(uint8_t* tag, std::string_view* value) {
    if (!good_ || rest_.empty()) return false;
    (*this)(*tag, *value);
    return good_;
  }

 private:
  template <class Number>
  requires std::is_arithmetic_v<Number>
  void read(Number& number) {
    if (!has(sizeof number)) return;
    std::memcpy(&number, rest_.data(), sizeof number);
    rest_.remove_prefix(sizeof number);
  }
  void read(bool& flag) {
    uint8_t byte = 0;
    read(byte);
    if (byte > 1) good_ = false;
    flag = byte == 1;
  }
  void read(std::string_view& bytes) {
    uint32_t size = 0;
    read(size);
    if (!has(size)) return;
    bytes = rest_.substr(0, size);
    rest_.remove_prefix(size);
  }
  void read(std::string& bytes) {
    std::string_view view;
    read(view);
    bytes = view;
  }
  // The body's visit() checks the value.
  template <class Enum>
  requires std::is_enum_v<Enum>
  void read(Enum& value) {
    std::underlying_type_t<Enum> number = 0;
    read(number);
    value = static_cast<Enum>(number);
  }
  template <class Item>
  void read(std::vector<Item>& items) {
    uint32_t count = 0;
    read(count);
    // Each item takes at least one byte; numbers take their size.
    size_t least = 1;
    if constexpr (std::is_arithmetic_v<Item>) least = sizeof(Item);
    if (!good_ || count > rest_.size() / least) {
      good_ = false;
      return;
    }
    items.clear();
    // The count is not trusted with more than a little memory.
    constexpr uint32_t kReservedMax = 32;
    items.reserve(count < kReservedMax ? count : kReservedMax);
    for (uint32_t i = 0; i < count && good_; ++i) read(items.emplace_back());
  }
  template <class Body>
  requires(std::is_class_v<Body>) void read(Body& body) { body.visit(*this); }

  bool has(size_t size) {
    good_ = good_ && rest_.size() >= size;
    return good_;
  }

  std::string_view rest_;
  bool good_ = true;
};

template <class Body>
void write_message(MessageKind kind, uint64_t id, Body& body, std::string* out, uint8_t flags) {
  size_t start = out->size();
  out->resize(start + kMessageHeadBytes);
  BodyWriter writer(out);
  body.visit(writer);
  finish_message(kind, flags, id, start, out);
}

template <class Body>
std::string body_of(Body& body) {
  std::string bytes;
  BodyWriter writer(&bytes);
  body.visit(writer);
  return bytes;
}

template <class Body>
[[nodiscard]] std::string body_bytes(Body body) {
  std::string bytes;
  BodyWriter writer(&bytes);
  body.visit(writer);
  return bytes;
}

template <class Body>
bool read_body(std::string_view bytes, Body* body) {
  BodyReader reader(bytes);
  body->visit(reader);
  return reader.finish();
}

template <class Value>
void append_extension(uint8_t tag, Value& value, std::string* extensions) {
  const std::string bytes = body_of(value);
  BodyWriter writer(extensions);
  std::string_view view = bytes;
  writer(tag, view);
}

template <class Value>
bool read_extension(std::string_view extensions, uint8_t tag, Value* value) {
  BodyReader reader(extensions);
  uint8_t found = 0;
  std::string_view bytes;
  while (reader.next_extension(&found, &bytes)) {
    if (found == tag) return read_body(bytes, value);
  }
  return true;
}

}  // namespace dyno
