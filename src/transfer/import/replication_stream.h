// SPDX-License-Identifier: Apache-2.0
//
// The commands that a source sends to its replica after the snapshot, whether it compresses them
// or not. Offsets are those of the source, which counts the bytes before their compression.
// Used by one thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "src/transfer/formats/compressed_source.h"
#include "src/transfer/formats/server_link.h"
#include "src/transfer/import/command_reader.h"

namespace dyno {

class ReplicationStream {
 public:
  // The stream begins with the link's unread bytes, at that offset.
  ReplicationStream(ServerLink& link, int64_t offset);

  // Takes in what has arrived, or else waits for that long. False once the link has failed.
  [[nodiscard]] bool receive(int wait_ms);
  // The next of the received commands; valid until receive(). Empty if none is left.
  [[nodiscard]] Words next() { return reader_->next(); }

  // Behind the last command that next() has returned.
  [[nodiscard]] int64_t offset() const { return origin_ + static_cast<int64_t>(bytes().offset()); }
  [[nodiscard]] int64_t received_offset() const { return offset() + std::ssize(bytes().unread()); }
  // What is wrong with the stream itself, not with the link.
  [[nodiscard]] std::string error() const;

 private:
  void decompress();
  [[nodiscard]] const ByteSource& bytes() const;

  ServerLink& link_;
  const uint64_t begin_;  // The link's offset.
  int64_t origin_;        // The source's offset minus that of bytes().
  std::optional<CompressedSource> compressed_;
  std::optional<CommandReader> reader_;  // Of bytes().
};

}  // namespace dyno
