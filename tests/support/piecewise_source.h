// SPDX-License-Identifier: Apache-2.0
//
// Bytes that arrive a few at a time.
#pragma once

#include <algorithm>
#include <string_view>

#include "src/transfer/formats/byte_source.h"

namespace dyno {

class PiecewiseSource final : public ByteSource {
 public:
  PiecewiseSource(std::string_view bytes, size_t piece_bytes)
      : rest_(bytes), piece_bytes_(piece_bytes) {}

 private:
  bool read_into(ByteBuffer* buffer) override {
    const std::string_view piece = rest_.substr(0, piece_bytes_);
    buffer->append(piece);
    rest_.remove_prefix(piece.size());
    return !piece.empty();
  }

  std::string_view rest_;
  size_t piece_bytes_;
};

}  // namespace dyno
