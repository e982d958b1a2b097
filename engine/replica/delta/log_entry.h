// SPDX-License-Identifier: Apache-2.0
//
// An entry of a group's log (ring/consensus/log/raft_log.h). Its frames (delta.h) are the same
// bytes in the leader's memory, on the wire, and in the write-ahead log of each member.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "engine/replica/delta/stamp.h"

namespace dyno {

// All that some commands have written, each as a whole.
struct LogEntry {
  // Its node's keys may have changed with it.
  [[nodiscard]] bool has_writes() const { return !frames.empty() || !records.empty(); }
  // Its records may have withheld writes of this node, and so name keys that are dirty.
  [[nodiscard]] bool may_name_keys() const { return is_own && !records.empty(); }
  [[nodiscard]] size_t byte_count() const {
    return frames.size() + replies.size() + records.size();
  }

  uint64_t term = 0;
  uint64_t index = 0;
  Stamp stamp = 0;    // The oldest in `frames` and `records`.
  uint32_t seal = 0;  // Not 0: the group ends here, for the layout of RingDocument::switched.
  std::string frames;
  bool is_own = false;       // This node has run the commands, so its keys may have their writes.
  std::string replies = {};  // To commands that other nodes have sent: see reply_table.h.
  std::string records = {};  // Of transactions over several groups: see transaction_records.h.
};
using SharedEntry = std::shared_ptr<const LogEntry>;

struct EntryId {
  uint64_t group = 0;
  uint64_t term = 0;
  uint64_t index = 0;

  void visit(auto& codec) { codec(group, term, index); }
  auto operator<=>(const EntryId&) const = default;
};

struct GroupEntry {
  [[nodiscard]] EntryId id() const { return {group, entry->term, entry->index}; }

  uint64_t group = 0;
  SharedEntry entry;
};

// A byte of an entry's frames.
struct EntryPlace {
  EntryId entry;
  uint64_t offset = 0;
};

[[nodiscard]] inline size_t bytes_in(std::span<const std::string_view> parts) {
  size_t bytes = 0;
  for (const std::string_view part : parts) bytes += part.size();
  return bytes;
}

// While one exists, its thread applies these frames of an entry to the keys. The disk then stores
// their place instead of a second copy.
class EntrySource {
 public:
  EntrySource(EntryPlace place, std::string_view frames)
      : place_(place), frames_(frames), outer_(std::exchange(innermost, this)) {}
  ~EntrySource() { innermost = outer_; }
  EntrySource(const EntrySource&) = delete;
  EntrySource& operator=(const EntrySource&) = delete;

  // Where frames that this thread stores seem to be: they are views of the source, or a copy of all
  // of it. The caller has to compare the bytes.
  [[nodiscard]] static std::optional<EntryPlace> place_of(
      std::span<const std::string_view> frames) {
    if (innermost == nullptr || frames.empty()) return std::nullopt;
    const std::string_view all = innermost->frames_;
    const char* const first = frames.front().data();
    EntryPlace place = innermost->place_;
    if (std::less()(first, all.data()) || !std::less()(first, all.data() + all.size())) {
      return bytes_in(frames) == all.size() ? std::optional(place) : std::nullopt;
    }
    place.offset += static_cast<uint64_t>(first - all.data());
    return place;
  }

 private:
  static inline thread_local const EntrySource* innermost = nullptr;

  const EntryPlace place_;
  const std::string_view frames_;
  const EntrySource* const outer_;
};

}  // namespace dyno
