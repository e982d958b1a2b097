// SPDX-License-Identifier: Apache-2.0
//
// Replies in the connection's version of RESP. A command says what it answers (a map, a double, no
// value); this class knows how RESP2 and RESP3 encode it.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>

#include "protocol/byte_buffer.h"

namespace dyno {

// Appends to a buffer that it does not own. An aggregate's size comes first, followed by that many
// elements (for a map, twice as many). Not thread-safe.
class Reply {
 public:
  explicit Reply(ByteBuffer* out, int version = 2) : out_(out), version_(version) {}

  [[nodiscard]] int version() const { return version_; }
  void set_version(int version) { version_ = version; }
  [[nodiscard]] ByteBuffer& buffer() { return *out_; }
  // Once the buffer holds more than this, bulk strings and nulls are left out, since one reply may
  // have any number of them. What remains is not a valid reply, and the connection must be closed.
  void set_bytes_max(size_t bytes_max) { bytes_max_ = bytes_max; }
  // True if any were left out since the last call.
  [[nodiscard]] bool take_cut() { return std::exchange(is_cut_, false); }
  // Directs what follows to another buffer, for a reply written on behalf of another client.
  void redirect(ByteBuffer* out) { out_ = out; }

  void ok() { out_->append("+OK\r\n", 5); }
  void simple(std::string_view text);
  // `text` starts with its code ("ERR ...", "WRONGTYPE ..."); line ends inside become spaces.
  void error(std::string_view text);
  void integer(int64_t value);
  void boolean(bool value) {
    version_ == 3 ? out_->append(value ? "#t\r\n" : "#f\r\n") : integer(value);
  }
  void bulk(std::string_view bytes);
  void bulk_int(int64_t value);
  // RESP3 has a type for doubles; RESP2 gets a bulk string.
  void number(double value);
  // Human-readable text; RESP3 marks its `format` ("txt", "mkd").
  void verbatim(std::string_view text, std::string_view format = "txt");
  // "No value" in place of a single value.
  void null() {
    if (out_->size() <= bytes_max_) [[likely]] {
      out_->append(version_ == 3 ? "_\r\n" : "$-1\r\n");
    } else {
      is_cut_ = true;
    }
  }
  // "No value" in place of an array.
  void null_array() { out_->append(version_ == 3 ? "_\r\n" : "*-1\r\n"); }
  void array(size_t count) { header('*', count); }
  void map(size_t pairs) { version_ == 3 ? header('%', pairs) : header('*', pairs * 2); }
  void set(size_t count) { header(version_ == 3 ? '~' : '*', count); }
  void push(size_t count) { header(version_ == 3 ? '>' : '*', count); }

  // For aggregates whose size is known only at the end: begin, write the elements, finish.
  [[nodiscard]] size_t begin() const { return out_->size(); }
  void finish_array(size_t begun, size_t count) { finish(begun, '*', count); }
  void finish_set(size_t begun, size_t count) { finish(begun, version_ == 3 ? '~' : '*', count); }
  void finish_map(size_t begun, size_t pairs) {
    version_ == 3 ? finish(begun, '%', pairs) : finish(begun, '*', pairs * 2);
  }
  [[nodiscard]] std::string_view since(size_t begun) const { return out_->view().substr(begun); }
  // Discards everything written since begin().
  void rewind(size_t begun) { out_->truncate(begun); }
  // Appends bytes that are already encoded.
  void raw(std::string_view bytes) { out_->append(bytes); }

 private:
  void header(char type, uint64_t count);
  void finish(size_t begun, char type, uint64_t count);

  ByteBuffer* out_;
  int version_;
  bool is_cut_ = false;
  size_t bytes_max_ = SIZE_MAX;
};

}  // namespace dyno
