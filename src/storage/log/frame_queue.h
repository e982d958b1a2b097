// SPDX-License-Identifier: Apache-2.0
//
// Frames (delta.h), changes (record.h) and entries of the groups' logs on their way to the disk,
// divided into batches. The disk
// takes a batch whole or not at all, and what is appended in one call is in one batch. Not
// thread-safe.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "engine/disk/checkpoint/record.h"
#include "engine/replica/delta/delta.h"
#include "engine/replica/delta/log_entry.h"
#include "protocol/shared_bytes.h"
#include "protocol/token.h"

namespace dyno {

// The frames of an append of at least SharedBytes::kWorthBytes. They are copied before any lock is
// taken, and not again until a checkpoint is written.
using LargeFrames = std::shared_ptr<const std::string>;

class FrameQueue {
 public:
  // A batch ends when it has this size. Each is copied several times, which is much cheaper while
  // it fits the processor's cache.
  static constexpr size_t kBatchBytes = size_t{128} << 10;

  // In place of a slot: the batch begins with an order of FrameLog::keep_flushes().
  static constexpr SlotIndex kForeignSlots = 0xffff;

  // The place of frames in an entry, an entry to be stored, or one to be erased.
  using OfEntry = std::variant<std::monostate, EntryPlace, GroupEntry, EntryId>;

  // What is appended in one call.
  struct Append {
    [[nodiscard]] size_t frame_bytes() const { return large ? large->size() : bytes_in(frames); }
    [[nodiscard]] size_t byte_count() const { return frame_bytes() + entry_bytes(of_entry); }

    std::span<const std::string_view> frames = {};
    std::optional<SlotIndex> replaced = {};  // All that the disk has of this slot is erased first.
    LargeFrames large = {};                  // Instead of `frames`.
    OfEntry of_entry = {};
  };
  // Belongs to `size` bytes of a batch's frames, from `at` on.
  struct Note {
    size_t at = 0;
    size_t size = 0;
    OfEntry of_entry;
  };
  // Valid until the queue changes.
  struct Batch {
    std::string_view frames;
    std::optional<SlotIndex> replaced;
    LargeFrames large = {};  // Unless null, the batch is this alone.
    std::span<const Note> notes = {};
  };

  void append(const Append& more);
  // Appends the batches of another queue, from its batch `first` on.
  void append_batches(const FrameQueue& other, size_t first = 0);
  // Keeps the memory for the next frames, unless it is more than `kept_bytes_max`.
  void clear(size_t kept_bytes_max);

  // A queue without bytes is not empty if it replaces a slot.
  [[nodiscard]] bool empty() const { return starts_.empty(); }
  [[nodiscard]] size_t byte_count() const { return bytes_.size() + shared_bytes_; }
  // Of the frames and entries that are each at least SharedBytes::kWorthBytes.
  [[nodiscard]] size_t large_bytes() const { return large_bytes_; }
  // Of what it takes until it is in a checkpoint. RocksDB copies a large frame whole, twice at
  // once.
  [[nodiscard]] size_t memory_bytes() const { return byte_count() + 2 * large_bytes_; }
  [[nodiscard]] size_t batch_count() const { return starts_.size(); }
  [[nodiscard]] Batch batch(size_t index) const;

 private:
  struct Start {
    size_t offset = 0;
    size_t first_note = 0;
    std::optional<SlotIndex> replaced;
    LargeFrames large;
  };

  // Not 0 for an entry or its erasure, so that those can be waited for.
  [[nodiscard]] static size_t entry_bytes(const OfEntry& of_entry);
  void add_note(Note note);

  std::string bytes_;
  std::vector<Start> starts_;
  std::vector<Note> notes_;
  size_t shared_bytes_ = 0;  // Those that are not in bytes_.
  size_t large_bytes_ = 0;
};

// Reads the frames of a batch. Calls visit_frame(frame) and visit_change(key, change).
template <class VisitFrame, class VisitChange>
void for_each_queued(std::string_view queue, VisitFrame&& visit_frame, VisitChange&& visit_change) {
  while (!queue.empty()) {
    if (const std::optional<Change> change = Change::take(&queue)) {
      visit_change(RecordKey::read(change->key), *change);
    } else {
      visit_frame(take_frame(&queue));
    }
  }
}

}  // namespace dyno
