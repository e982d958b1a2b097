// SPDX-License-Identifier: Apache-2.0
//
// Judges a client's input and output buffers by the configured limits, and logs a breach. Closing
// the client is left to the caller.
#pragma once

#include <cstddef>
#include <cstdint>

#include "src/clients/client.h"
#include "src/clients/client_log.h"
#include "src/config/config.h"

namespace dyno {

class BufferLimits {
 public:
  // A client's replies are written early when they exceed this, instead of piling up.
  static constexpr size_t kFlushBytes = 256 * 1024;
  // Up to so many unsent bytes, no client is_ahead_of_reader().
  static constexpr size_t kUnsentBytesMax = size_t{4} << 20;

  BufferLimits(const Config& config, ClientLog& log) : config_(config), log_(log) {}

  [[nodiscard]] const OutputLimit& output_limit(const Client& client) const;
  [[nodiscard]] bool is_over_query_limit(const Client& client) const;
  // The limit for which the client has to be closed, or kNone. Notes since when it has been above
  // its soft limit.
  [[nodiscard]] CloseReason breach(Client& client, int64_t now_ms) const;
  // The client is to read some of its replies before more requests run.
  [[nodiscard]] bool is_ahead_of_reader(const Client& client) const;
  // Its output may stay unsent for a moment. What was never offered to a client must not count
  // against its limits.
  [[nodiscard]] bool may_keep_output(const Client& client) const;

 private:
  const Config& config_;
  ClientLog& log_;
};

}  // namespace dyno
