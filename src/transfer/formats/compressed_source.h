// SPDX-License-Identifier: Apache-2.0
//
// The content of an RDB file or a replication stream that Valkey has compressed as a whole.
//
//   stream := "VCS" version:u8 codec:u8 0:u8 kind:u8 frame+    version 1; codec 1 LZ4, 2 Zstandard
//
// Safe on any bytes. Used by one thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "protocol/decompressor.h"
#include "src/transfer/formats/byte_source.h"

namespace dyno {

class CompressedSource final : public ByteSource {
 public:
  static constexpr std::string_view kMagic = "VCS";
  enum class Kind : uint8_t {
    kRdb = 1,       // One frame. fill() reads on in the stored bytes, and may wait for them.
    kCommands = 2,  // Without an end. fill() takes only those stored bytes that have arrived.
  };

  // The stream begins with the unread bytes of `stored`.
  CompressedSource(ByteSource& stored, Kind kind) : stored_(stored), kind_(kind) {}

  // The frame of a kRdb is complete, and `stored` stands behind it.
  [[nodiscard]] bool has_ended() const { return has_ended_; }
  // Empty if the stored bytes are sound so far, though they may have ended early.
  [[nodiscard]] const std::string& error() const { return error_; }

 private:
  [[nodiscard]] bool read_into(ByteBuffer* buffer) override;
  [[nodiscard]] bool read_envelope();
  [[nodiscard]] bool read_stored() { return kind_ == Kind::kRdb && stored_.fill(); }

  ByteSource& stored_;
  const Kind kind_;
  std::unique_ptr<Decompressor> decompressor_;  // Null until the envelope has been read.
  bool may_hold_output_ = false;
  bool has_ended_ = false;
  std::string error_;
};

}  // namespace dyno
