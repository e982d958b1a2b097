// SPDX-License-Identifier: Apache-2.0
//
// A group's log on the disk of a durable node. Its entries are in the node's write-ahead log, until
// they are trimmed or long applied. Its state is a record beside those of the keys:
//
//   "log:" group:u64    KeptState, with its last two fields as extensions
//
// Both are written in order with the keys. The leader's own entries are written ahead of the
// changes that they have made to its keys (shared_logs.h), so a restart knows which keys it may
// have to undo.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ring/consensus/log/raft_log.h"
#include "ring/consensus/raft/election.h"
#include "ring/core/log_disk.h"
#include "ring/core/machine.h"

namespace dyno {

inline constexpr std::string_view kLogRecordPrefix = "log:";
// Names and contents.
using Records = std::vector<std::pair<std::string, std::string>>;

// For the thread of lane 0. No call waits.
class RaftDisk {
 public:
  virtual ~RaftDisk() = default;

  // Without bytes, the record is erased.
  virtual void put(std::string_view name, std::string_view bytes) = 0;
  virtual void put_entry(GroupEntry entry) = 0;
  virtual void erase_entry(const EntryId& id) = 0;
  // Behind all that the node has written or merged.
  [[nodiscard]] virtual LogPosition end() = 0;
  // If not, lane 0 is drained again when the disk has made progress.
  [[nodiscard]] virtual bool has(LogPosition position) = 0;
  // Changes when the disk takes writes again, after it may have dropped some.
  [[nodiscard]] virtual uint64_t recoveries() = 0;
  // A text that is stored with the log. If it is the same after a restart, nothing is lost that
  // has() has confirmed. At `everysec`, for example, a reboot changes it.
  [[nodiscard]] virtual std::string survival() = 0;
  // Of such a text from an earlier process, whose settings may have been others.
  [[nodiscard]] virtual bool has_survived(const std::string& text) { return text == survival(); }
};

struct KeptState {
  Election::Kept election;
  std::string survival;
  uint64_t applied = 0;
  uint64_t last = 0;  // A restart that lacks an entry up to here has forgotten.
  std::vector<TermStart> history;
  uint32_t seal = 0;
  bool is_caught_up = false;
  bool has_lost = true;
  // The keys have nothing that this member has written up to this term, and not committed.
  uint64_t cleaned_term = 0;
  bool keeps_suffix = true;  // See LogApplier.

  void visit(auto& codec) {
    codec(election, survival, applied, last, history, seal, is_caught_up, has_lost);
  }
  friend bool operator==(const KeptState&, const KeptState&) = default;
};

struct KeptLog {
  KeptState state;
  std::vector<SharedEntry> entries;  // By index; some may be of no log any more.
};

// What a process finds when it starts.
struct StoredLogs {
  Records records;
  std::vector<GroupEntry> entries;
};

// Records that cannot be read are left out.
[[nodiscard]] std::map<GroupId, KeptLog> read_logs(const StoredLogs& stored);

class LogRecords {
 public:
  // `disk` is null on a node that keeps nothing.
  LogRecords(GroupId group, const RaftLog& log, RaftDisk* disk);

  // Makes the log what the disk has, and returns the entries that do not belong to it. If the disk
  // may have lost a vote or an entry, `kept->state` then says that the member has forgotten.
  [[nodiscard]] std::vector<SharedEntry> restore(KeptLog* kept, RaftLog* log);
  // Writes the state and the new entries, and erases those that are no longer needed. Call it
  // before the log is trimmed. The entries from `needed` on stay in any case. While the member
  // `is_dirty`, so do its own with records of transactions, which may name dirty keys.
  void save(Now now, KeptState state, uint64_t trimmed, uint64_t needed = UINT64_MAX,
            bool is_dirty = false);
  // The entry has left the log, and the keys.
  void erase(const LogEntry& entry) { erase(Written(entry)); }
  // The log has no entries after this one any more.
  void truncate(uint64_t index);
  // The group has ended.
  void erase_all();

  [[nodiscard]] uint64_t stored();
  // Whether the term and the vote of the last save() survive.
  [[nodiscard]] bool has_vote() const { return disk_ == nullptr || disk_->has(vote_position_); }
  // The same for its cleaned_term.
  [[nodiscard]] bool has_cleaned() const {
    return disk_ == nullptr || disk_->has(cleaned_position_);
  }
  // When save() should be called, for what has been applied.
  [[nodiscard]] int64_t next_timeout() const { return due_us_; }

 private:
  struct Written {
    explicit Written(const LogEntry& entry)
        : term(entry.term), index(entry.index), may_name_keys(entry.may_name_keys()) {}

    uint64_t term;
    uint64_t index;
    bool may_name_keys;
  };

  void put(const SharedEntry& entry) { disk_->put_entry({group_, entry}); }
  void erase(const Written& entry);
  void erase_through(uint64_t index);

  const GroupId group_;
  const RaftLog& log_;
  RaftDisk* const disk_;
  KeptState saved_;
  int64_t due_us_ = kNever;
  uint64_t recoveries_ = 0;
  LogPosition vote_position_ = 0;
  LogPosition cleaned_position_ = 0;
  bool is_dirty_ = false;
  std::deque<Written> written_;  // The entries on disk,
  std::vector<Written> spared_;  // and earlier ones that stay while the member is dirty.
  uint64_t last_written_ = 0;
  std::deque<std::pair<uint64_t, LogPosition>> unstored_;
  uint64_t stored_ = 0;
};

}  // namespace dyno
