// SPDX-License-Identifier: Apache-2.0
//
// Keeps a member's keys in step with its log. It merges committed entries, in order. A merge cannot
// be taken back, so the keys of the member's own entries that have left the log are forgotten
// whole, and pulled again (catch_up.h).
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <vector>

#include "ring/consensus/catch_up.h"
#include "ring/consensus/entry_log.h"
#include "ring/consensus/outcomes.h"
#include "ring/core/entry_store.h"
#include "ring/core/machine.h"

namespace dyno {

class LogApplier {
 public:
  LogApplier(const EntryLog& log, EntryStore& store, KeyCatchUp& catch_up)
      : log_(log), store_(store), catch_up_(catch_up) {}

  [[nodiscard]] uint64_t applied() const { return applied_; }
  [[nodiscard]] uint32_t seal() const { return seal_; }
  [[nodiscard]] std::shared_ptr<const Outcomes> outcomes() const {
    return outcomes_.share(applied_);
  }
  // Other members are told to salvage what this leader's log lacks.
  void expect_salvage(uint64_t first) { outcomes_.doubt_before(first); }
  // The keys have the log up to there, or will get it from other nodes. They may lack the own
  // entries that it has now.
  void begin_at(uint64_t applied, uint32_t seal);
  void note_seal(uint32_t seal) { seal_ = std::max(seal_, seal); }
  // They lack one of the own entries that the log has now.
  void doubt_own() { doubted_ = log_.last(); }
  // Does a turn's share of the work. Returns the own entries that it has passed.
  [[nodiscard]] std::vector<SharedEntry> apply(Now now, uint64_t commit);

  // Tells `catch_up` at once. The disk must have that before undo().
  void reject(SharedEntry entry);
  // The same for frames that the keys have, and no entry.
  void reject(std::string frames);
  // It has left the log too, but may have been committed, and is merged.
  void salvage(SharedEntry entry);
  [[nodiscard]] bool has_rejected() const { return !rejected_.empty(); }
  // Returns the entries that are undone, or salvaged. Those of its own that are salvaged count as
  // committed.
  [[nodiscard]] std::vector<SharedEntry> undo(Now now, std::vector<SharedEntry>* committed);

  [[nodiscard]] int64_t next_timeout() const { return due_us_; }

 private:
  struct Rejected {
    SharedEntry entry;
    std::string frames;  // To be undone.
    bool is_salvaged = false;
  };

  // False: it has to go on later.
  [[nodiscard]] bool merge(Now now, const LogEntry& entry, size_t* bytes_left);

  const EntryLog& log_;
  EntryStore& store_;
  KeyCatchUp& catch_up_;
  uint64_t applied_ = 0;
  size_t merged_bytes_ = 0;  // Of the next entry.
  uint32_t seal_ = 0;
  uint64_t doubted_ = 0;  // Own entries up to here are merged like others.
  std::deque<Rejected> rejected_;
  RecentOutcomes outcomes_;
  int64_t due_us_ = kNever;
};

}  // namespace dyno
