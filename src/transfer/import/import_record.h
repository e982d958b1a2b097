// SPDX-License-Identifier: Apache-2.0
//
// What a node remembers of its import over a restart, in a file in storage.path: an import goes on
// until REPLICAOF NO ONE, and no longer, whatever the configuration says.
//
//   file := (begun | partial | whole | ended) host port [history]
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "src/config/config.h"
#include "src/config/transfer_values.h"

namespace dyno {

struct ImportRecord {
  enum class State : uint8_t { kBegun, kPartial, kWhole, kEnded };

  [[nodiscard]] static std::optional<ImportRecord> read(const Config& config);
  static void remove(const Config& config);
  // Waits for the disk. Returns the error.
  [[nodiscard]] std::string write(const Config& config) const;

  State state = State::kBegun;
  SourceAddress source;
  std::string copied = {};  // As in ImportStatus.
};

}  // namespace dyno
