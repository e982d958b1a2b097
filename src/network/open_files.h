// SPDX-License-Identifier: Apache-2.0
//
// The kernel's limit on open files, which bounds how many clients can be connected.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>

#include "src/config/config.h"

namespace dyno {

// Each client needs a file descriptor. Lowers maxclients to what the kernel allows; a CONFIG SET
// beyond that is refused.
class OpenFiles {
 public:
  // `nodes`: those of its ring, or 1.
  OpenFiles(Config& config, ConfigTable& table, int threads, size_t nodes);

  // The ring has so many nodes now. Any thread.
  void follow(size_t nodes);

 private:
  // The files that clients must leave to the node.
  [[nodiscard]] int64_t own_files() const;

  Config& config_;
  const int threads_;
  std::atomic<size_t> nodes_{0};
};

}  // namespace dyno
