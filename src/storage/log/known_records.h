// SPDX-License-Identifier: Apache-2.0
//
// The records that say how complete a directory's data is
// (ring/repair/completeness/completeness.h). Each goes to the disk in order with the data that it
// speaks of. So there are three versions:
//
//   wanted    what the node was last told
//   written   what the disk has taken
//   kept      what a restart finds, even after the disk has failed
#pragma once

#include <atomic>
#include <mutex>
#include <string>
#include <string_view>

#include "engine/disk/store/rocks_store.h"
#include "protocol/link_messages.h"

namespace dyno {

// The content of a record (record_names.h) that is a stamp. Empty bytes are the stamp 0.
[[nodiscard]] std::string bytes_of_stamp(Stamp stamp);
[[nodiscard]] Stamp stamp_of_bytes(std::string_view bytes);

struct KnownData {
  // These two leave the lineage out. read() is false if the bytes are malformed.
  [[nodiscard]] std::string bytes() const;
  [[nodiscard]] bool read(std::string_view bytes);

  Stamp complete = 0;
  Stamp horizon = 0;
  Lineage lineage = {};
};

// Without `dropped`.
void add_lineage(const Lineage& lineage, RocksStore::Batch* batch);

class KnownRecords {
 public:
  // Sets all three versions to what the directory has. Comes first.
  void begin(const KnownData& known);

  // These three are for any thread. raise() is FrameLog::keep_known().
  [[nodiscard]] Stamp raise(Stamp complete, Stamp horizon);
  void set_lineage(const Lineage& lineage);
  [[nodiscard]] KnownData wanted() const;

  // The rest is for the thread that writes the disk.
  [[nodiscard]] const KnownData& written() const { return written_; }
  [[nodiscard]] bool is_news(const KnownData& known) const;
  // Whether it is worth a write of its own.
  [[nodiscard]] bool is_due(const KnownData& known) const;

  // These two go ahead of the data, and add_known() behind it.
  void add_horizon(Stamp horizon, RocksStore::Batch* batch) const;
  void add_dropped(RocksStore::Batch* batch) const;
  void add_known(const KnownData& known, RocksStore::Batch* batch) const;

  void note_written(const KnownData& known) { written_ = known; }
  void note_kept() { note_kept(written_); }
  // As written() was when the sync began.
  void note_kept(const KnownData& known);
  // The disk may have lost what was not kept.
  void note_lost();

 private:
  mutable std::mutex mutex_;
  KnownData wanted_;               // Guarded by mutex_.
  std::atomic<Stamp> dropped_{0};  // These two are of its lineage.
  std::atomic<bool> was_stale_{false};
  KnownData written_;
  std::atomic<Stamp> kept_complete_{0};
  Stamp kept_horizon_ = 0;
};

}  // namespace dyno
