// SPDX-License-Identifier: Apache-2.0
//
// How the import from a running server stands, for INFO and ROLE.
#pragma once

#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "src/config/transfer_values.h"

namespace dyno {

// How Dyno's answer to the greeting of an import begins, and so how that knows its source is Dyno.
inline constexpr std::string_view kNoReplicasOfDyno = "ERR Dyno cannot have replicas";

struct ImportStatus {
  enum class Phase : uint8_t {
    kNone,
    kConnecting,
    kSnapshot,
    kStreaming,
    kFailed,  // Until the next REPLICAOF.
    kEnding,  // After REPLICAOF NO ONE.
    kCopied,  // From a source without PSYNC, whose writes are not followed.
  };

  Phase phase = Phase::kNone;
  SourceAddress source;
  std::string error;  // Why the link is down.
  // The node has only a part of a snapshot, or has missed writes.
  bool is_partial = false;
  // The source's history, and how far it is applied and received. Empty: a snapshot is needed.
  std::string history;
  // The history that the node's data is a copy of, even if it cannot be continued; or empty.
  std::string copied;
  // REPLICAOF was sent since that copy was made, so any snapshot may replace it.
  bool is_ordered = false;
  uint64_t scan_digest = 0;   // In kCopied: see source_scan.h.
  int64_t missing_users = 0;  // Of the source; -1: it does not tell.
  int64_t offset = 0;
  int64_t read_offset = 0;
  int64_t heard_us = 0;  // Monotonic, as is the next.
  int64_t down_since_us = 0;
  int64_t snapshot_bytes = -1;  // -1: the source does not tell.
  int64_t snapshot_read_bytes = 0;
  int64_t snapshot_keys = 0;
  int64_t full_syncs = 0;
  int64_t partial_syncs = 0;
  int64_t skipped = 0;
};

// Thread-safe.
class SharedImportStatus {
 public:
  [[nodiscard]] ImportStatus get() const {
    const std::lock_guard lock(mutex_);
    return status_;
  }
  template <class Change>
  void change(const Change& edit) {
    const std::lock_guard lock(mutex_);
    edit(status_);
  }

 private:
  mutable std::mutex mutex_;
  ImportStatus status_;
};

}  // namespace dyno
