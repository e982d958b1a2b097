// SPDX-License-Identifier: Apache-2.0
//
// What a store takes together or not at all, in the order in which it was added: the payload of one
// record of the write-ahead log (log/segment.h).
//
//   payload := item*
//   item    := change                   of one record (record.h); its first byte is 0 or 1
//            | frame                    a write, as replicas get it (delta.h)
//            | 2 id stamp:u64 seal:u32 is_own:u8 sizes:u64{3} frames replies records
//                                       an entry of a group's log
//            | 3 id                     that entry is erased
//            | 4 id offset:u64 size:u64 those frames of that entry are applied to the keys
//            | 5 segment:u64            the oldest segment with an entry that is not erased
//   id      := group:u64 term:u64 index:u64
//
// So a write that goes through a group's log is stored once. Numbers are little-endian.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "engine/disk/checkpoint/live_entries.h"
#include "engine/disk/checkpoint/record.h"
#include "engine/disk/checkpoint/write_buffer.h"
#include "engine/replica/delta/delta.h"
#include "protocol/shared_bytes.h"

namespace dyno {

class WriteBatch {
 public:
  // Without an owner, the bytes must stay until the batch is written.
  struct Frames {
    std::string_view bytes;
    std::shared_ptr<const void> owner = {};
    std::optional<EntryPlace> place = {};  // Where an entry seems to have them.
  };
  using VisitDelta = std::function<void(const Delta& delta, const RecordKey& key)>;

  // REQUIRES: `entry` (delta_fold.h) concerns only this key, and the store is no scratch store.
  void merge(const RecordKey& key, std::string_view entry) {
    Change::append(key, entry, false, &changes_);
  }
  // Replaces the record; no bytes erase it.
  void put(const RecordKey& key, std::string_view bytes) {
    Change::append(key, bytes, true, &changes_);
  }
  void put(std::string_view name, std::string_view bytes) {
    others_at_.push_back(changes_.size());
    put(RecordKey::other(name), bytes);
  }
  void erase(const RecordKey& key) { put(key, {}); }
  void erase(std::string_view name) { put(name, {}); }

  // The next five are not for a scratch store.
  // As merge() or put() for a key of the data set, but the bytes are not copied.
  void share(const RecordKey& key, SharedBytes bytes, bool replaces);
  // Merges each delta into the record of its key, and visits it. Flushes are only visited. False if
  // a frame is malformed.
  [[nodiscard]] bool add_frames(const Frames& frames, const HashRule& rule,
                                const VisitDelta& visit);
  void put_entry(GroupEntry entry) { insert(std::move(entry)); }
  void erase_entry(EntryId id) { insert(id); }
  void note_oldest_segment(uint64_t segment) { insert(OldestSegment{segment}); }

  // These two leave out what those five have added.
  [[nodiscard]] size_t byte_count() const { return changes_.size(); }
  [[nodiscard]] std::string_view changes() const { return changes_; }
  [[nodiscard]] bool has_only_changes() const { return inserts_.empty(); }
  // Whoever may split it should write it now.
  [[nodiscard]] bool is_large() const { return byte_count() >= size_t{4} << 20; }
  // Those that were put or erased by their name.
  void for_each_other(
      const std::function<void(std::string_view name, std::string_view bytes)>& visit) const;

  // The payload for a log that has these entries. Its parts are views of this, and of `heads`.
  [[nodiscard]] std::vector<std::string_view> encode(const LiveEntries& entries,
                                                     std::deque<std::string>* heads) const;
  // The reverse; nothing if it is malformed, or refers to an entry that is not there. Without a
  // rule, changes and frames are left out. The batch has views of the payload and of the entries.
  [[nodiscard]] static std::optional<WriteBatch> decode(const SharedBytes& payload,
                                                        const LiveEntries& entries,
                                                        const HashRule* rule);
  [[nodiscard]] std::optional<uint64_t> oldest_segment() const;

  void apply_to(WriteBuffer* buffer) const;
  // `segment` has the batch.
  void apply_to(LiveEntries* entries, uint64_t segment) const;

 private:
  class Decoder;
  struct SharedChange {
    std::string key;
    std::shared_ptr<const SharedBytes> bytes;
    bool replaces = false;
  };
  struct FrameRun {
    std::string_view bytes;
    std::optional<EntryPlace> place;
    size_t deltas_end = 0;  // In deltas_.
  };
  struct OldestSegment {
    uint64_t segment = 0;
  };
  // What stands between the changes.
  struct Insert {
    size_t at = 0;
    std::variant<SharedChange, FrameRun, GroupEntry, EntryId, OldestSegment> what;
  };

  void insert(decltype(Insert::what) what) {
    inserts_.push_back({changes_.size(), std::move(what)});
  }
  // Returns the place of the run that has them.
  size_t extend_run(const Frames& frames);
  void add_delta(const Delta& delta, const RecordKey& key, const Frames& frame, bool is_only);

  std::string changes_;
  std::vector<size_t> others_at_;
  std::vector<Insert> inserts_;
  std::vector<WriteBuffer::Addition> deltas_;  // Of the frames, each as a frame of its own.
};

// Whether the first of these items is a frame.
[[nodiscard]] inline bool begins_with_frame(std::string_view items) {
  return items.starts_with('\xf1');
}

}  // namespace dyno
