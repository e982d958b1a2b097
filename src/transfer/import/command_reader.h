// SPDX-License-Identifier: Apache-2.0
//
// Reads commands as Redis writes them to a replica and to an append-only file, and the manifest of
// an append-only directory. Safe on any bytes.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/resp_request.h"
#include "src/transfer/formats/byte_source.h"

namespace dyno {

class CommandReader {
 public:
  explicit CommandReader(ByteSource& source) : source_(source) {}

  // Consumes the next command, if the source's unread bytes have all of it. Otherwise it is empty,
  // as after an error. Valid until the source is filled. Annotations and empty lines are passed.
  [[nodiscard]] std::span<const std::string_view> next();
  [[nodiscard]] const std::string& error() const { return error_; }

 private:
  ByteSource& source_;
  RequestParser parser_;
  bool has_command_ = false;
  std::string error_;
};

// The files to be read, in their order. Returns what is wrong with the text.
[[nodiscard]] std::string parse_aof_manifest(std::string_view text,
                                             std::vector<std::string>* files);

}  // namespace dyno
