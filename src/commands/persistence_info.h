// SPDX-License-Identifier: Apache-2.0
//
// What the node has saved and is saving, for INFO persistence, LASTSAVE and the console.
// Thread-safe.
#pragma once

#include <cstdint>
#include <string>

#include "src/os/late_pointer.h"
#include "src/storage/snapshots.h"

namespace dyno {

class Backups;
class DiskTier;
class ReplicaMode;
class RingNode;
class Transfers;

class PersistenceInfo {
 public:
  struct Parts {
    const DiskTier& disks;
    Transfers& transfers;
    Backups& backups;
    const ReplicaMode& replica_mode;
    const LatePointer<RingNode>& ring;
    int64_t started_ms;
  };
  explicit PersistenceInfo(const Parts& parts) : parts_(parts) {}

  // Appends the section.
  void add(std::string* text) const;
  // The snapshots and RDB files of the node together.
  [[nodiscard]] Snapshots::State backups() const;

 private:
  const Parts parts_;
};

}  // namespace dyno
