// SPDX-License-Identifier: Apache-2.0
//
// A node's write-ahead log: numbered records, appended to segment files (segment.h). log_reader.h
// reads them back, and checkpointer.h says what is in them, and when they may go.
//
// A sync runs beside appends, and holds up none. One that has failed is never repeated, since Linux
// then shows bytes that it will not write: everything fails until the log is opened anew.
//
// A sync of a file that has grown must also store its size and its new blocks, which takes as long
// again. So while every small record is synced by itself, the file is filled with zeros in advance,
// as the logs of PostgreSQL and etcd are.
//
// Functions that return a string return the reason for a failure, empty on success. One thread at a
// time may append or rotate; any may call the rest.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <mutex>
#include <span>
#include <string>
#include <string_view>

#include "engine/disk/log/log_folder.h"

namespace dyno {

class WriteAheadLog {
 public:
  // The folder must outlive this.
  explicit WriteAheadLog(LogFolder& folder) : folder_(folder) {}

  // Goes on with the record `next`, in a new segment. Earlier records are synced, and segments of
  // later ones removed. If a sync of the earlier ones `may_have_failed`, no record says that the
  // disk has them.
  [[nodiscard]] std::string open(uint64_t next, bool may_have_failed = false);

  // Returns when the operating system has the record, or with `sync` the disk. If it cannot be
  // written, the log is as before, or has a failure().
  [[nodiscard]] std::string append(std::span<const std::string_view> payload, bool sync);
  // The next record begins a segment.
  void rotate();
  [[nodiscard]] uint64_t next() const { return next_; }
  // The segment of the next record.
  [[nodiscard]] uint64_t segment() const { return tail_.file == nullptr ? next_ : tail_.first; }

  // Returns when the disk has all records that were appended before.
  [[nodiscard]] std::string sync();
  // Why a sync has failed, if one has.
  [[nodiscard]] std::string failure() const;
  // Removes the segments before that one. One that cannot be removed stays until the next call.
  void drop_before(uint64_t segment);
  // The size of the records from that segment on.
  [[nodiscard]] uint64_t bytes_from(uint64_t segment) const;

 private:
  struct Segment {
    uint64_t first = 0;
    uint64_t bytes = 0;
    SharedSegmentFile file = {};  // Null once it is complete and synced.
  };
  struct Tail : Segment {
    uint64_t zeros_end = 0;
    size_t small_syncs = 0;  // In a row.
  };

  [[nodiscard]] std::string begin_segment();
  void write_zeros_ahead();
  void cut_tail();

  LogFolder& folder_;
  Tail tail_;  // Of the appending thread.

  std::mutex syncing_;  // Linux tells only one caller of a failure. Locked before mutex_.
  mutable std::mutex mutex_;
  uint64_t next_ = 0;  // The appending thread changes it under mutex_, which guards the rest.
  std::deque<Segment> segments_;
  uint64_t synced_ = 0;
  uint64_t doubted_ = 0;  // Records before this one may not be on the disk, although synced.
  bool has_new_name_ = false;
  std::string failure_;
};

}  // namespace dyno
