// SPDX-License-Identifier: Apache-2.0
//
// Where a node keeps the ledgers (key_ledger.h) of its imports: in storage.path/import. The one of
// the running import outlasts a restart. On a ring, that of an ended import is kept under the
// source's address, so that another import from there removes what the source has deleted since.
#pragma once

#include <filesystem>
#include <string>

#include "src/config/config.h"
#include "src/config/transfer_values.h"

namespace dyno {

class LedgerFiles {
 public:
  explicit LedgerFiles(const Config& config);

  [[nodiscard]] std::filesystem::path active() const { return folder_ / (node_ + ".active"); }
  [[nodiscard]] bool has_active() const;
  // Makes the folder, and continues an earlier import from there, if any. Returns the error.
  [[nodiscard]] std::string begin(const SourceAddress& source) const;
  // Keeps the active ledger under the source's address, or else deletes it.
  void end(const SourceAddress* source) const;

 private:
  [[nodiscard]] std::filesystem::path ended(const SourceAddress& source) const;

  std::filesystem::path folder_;
  // Nodes that keep no data on disk may have been given the same directory.
  std::string node_;
};

}  // namespace dyno
