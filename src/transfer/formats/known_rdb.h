// SPDX-License-Identifier: Apache-2.0
//
// Tells the RDB file that a durable node has made or seen from one that someone has put in its
// place while the node was stopped, which is how a backup of Redis is restored. The first is older
// than the node's data, and the second is meant to replace it.
//
// The file kKnownRdbFile has a line for each known file: a digest of its content, and its time.
// Whoever copies the whole directory may change all times, and then the digest alone counts.
#pragma once

#include <filesystem>
#include <string>

#include "src/config/config.h"

namespace dyno {

[[nodiscard]] std::filesystem::path rdb_path_of(const Config& config);

class KnownRdb {
 public:
  explicit KnownRdb(const Config& config);

  // REQUIRES: the node has a store, which is not open.
  [[nodiscard]] bool is_to_be_restored() const;
  // The present file is known from now on, and so is `successor`, which is about to get its name.
  // Returns the error.
  [[nodiscard]] std::string note(const std::filesystem::path& successor = {}) const;

 private:
  const Config& config_;
  const std::filesystem::path list_;
};

}  // namespace dyno
