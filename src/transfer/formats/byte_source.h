// SPDX-License-Identifier: Apache-2.0
//
// Bytes that are read once, from front to back: a file or a connection. Used by one thread.
#pragma once

#include <cstdint>
#include <string_view>

#include "protocol/byte_buffer.h"

namespace dyno {

class ByteSource {
 public:
  virtual ~ByteSource() = default;

  // Valid until the next call of fill().
  [[nodiscard]] std::string_view unread() const { return buffer_.view(); }
  void consume(size_t size) {
    buffer_.consume(size);
    offset_ += size;
  }
  // Of the first unread byte.
  [[nodiscard]] uint64_t offset() const { return offset_; }

  // Adds to the unread bytes, and may wait for that. False at the end, and after a failure.
  [[nodiscard]] bool fill() {
    // The room for a large value counts towards maxmemory, so it does not stay.
    if (buffer_.capacity() > kKeptBytes && buffer_.size() < kReadBytes) {
      ByteBuffer smaller;
      smaller.append(buffer_.view());
      buffer_.swap(smaller);
    }
    return read_into(&buffer_);
  }
  [[nodiscard]] bool fill_to(size_t size) {
    while (buffer_.size() < size) {
      if (!fill()) return false;
    }
    return true;
  }
  // No more than so many bytes follow the unread ones.
  [[nodiscard]] virtual uint64_t bytes_left_max() const { return UINT64_MAX; }

 protected:
  static constexpr size_t kReadBytes = size_t{256} << 10;

 private:
  static constexpr size_t kKeptBytes = 8 * kReadBytes;

  [[nodiscard]] virtual bool read_into(ByteBuffer* buffer) = 0;

  ByteBuffer buffer_;
  uint64_t offset_ = 0;
};

}  // namespace dyno
