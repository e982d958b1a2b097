// SPDX-License-Identifier: Apache-2.0
//
// One import from a running server, from REPLICAOF to REPLICAOF NO ONE: what outlasts the single
// connections to the source. Used by one thread.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "src/transfer/import/ledger_files.h"
#include "src/transfer/import/primary_watch.h"
#include "src/transfer/import/source_session.h"

namespace dyno {

class LiveImport {
 public:
  // `is_stopping`: the process ends, so nothing may wait.
  LiveImport(const TransferContext& context, SharedImportStatus& status,
             std::function<SourceSession::Wish()> wish, std::function<bool()> is_stopping);

  // One connection: see SourceSession::run().
  [[nodiscard]] ImportFailure follow(const SourceAddress& source);
  // See SourceSession::compare_with_copy(). REQUIRES: follow() has made the copy.
  [[nodiscard]] std::string compare_with_copy(const SourceAddress& source);
  // Releases the held deadlines. `source` is null for an import of an earlier process.
  [[nodiscard]] ImportFailure end(const SourceAddress* source);
  // On a ring: releases those that the imports of lost nodes have left, unless another node is
  // importing.
  [[nodiscard]] ImportFailure release_abandoned();

 private:
  // Replaces an importer that has failed.
  [[nodiscard]] ImportFailure open(const SourceAddress* source);
  [[nodiscard]] SourceSession::Parts session_parts();
  void warn_of_other_keys();
  void keep_alive();

  const TransferContext& context_;
  SharedImportStatus& status_;
  const std::function<SourceSession::Wish()> wish_;
  const std::function<bool()> is_stopping_;
  const LedgerFiles files_;
  PrimaryWatch primaries_;
  SourceClaim claim_;
  std::unique_ptr<Omissions> omissions_;
  std::unique_ptr<KeyLedger> ledger_;  // Null on a single node without a disk.
  std::unique_ptr<ServerLink> node_;
  std::unique_ptr<Importer> importer_;
  SourceSession* session_ = nullptr;
};

}  // namespace dyno
