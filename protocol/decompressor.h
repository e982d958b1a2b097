// SPDX-License-Identifier: Apache-2.0
//
// Decompresses frames of LZ4 or Zstandard as their bytes arrive. Safe on any bytes: memory is that
// of one block or window, whatever size the frame claims. Not thread-safe.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string_view>

namespace dyno {

class Decompressor {
 public:
  struct Step {
    size_t taken = 0;
    size_t written = 0;
    bool ends_frame = false;  // Its checksum, if it has one, is right.
    std::string_view error;   // Not empty: the bytes are damaged, and no step may follow.
  };

  [[nodiscard]] static std::unique_ptr<Decompressor> lz4();
  [[nodiscard]] static std::unique_ptr<Decompressor> zstd();
  virtual ~Decompressor() = default;

  // Goes on until `in` is used up, `out` is full, or the frame ends. After a full `out`, it may
  // have more to write without further input.
  [[nodiscard]] virtual Step step(std::string_view in, std::span<char> out) = 0;
};

}  // namespace dyno
