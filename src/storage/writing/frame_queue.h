// SPDX-License-Identifier: Apache-2.0
//
// Frames (delta.h) and changes (record.h) on their way to the disk, divided into batches. The disk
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
#include <vector>

#include "engine/disk/record.h"
#include "engine/replica/delta/delta.h"
#include "protocol/check.h"
#include "protocol/shared_bytes.h"
#include "protocol/token.h"

namespace dyno {

[[nodiscard]] inline size_t bytes_in(std::span<const std::string_view> frames) {
  size_t bytes = 0;
  for (const std::string_view frame : frames) bytes += frame.size();
  return bytes;
}

[[nodiscard]] inline size_t bytes_in(const SharedRecords& records) {
  size_t bytes = 0;
  for (const auto& [name, content] : records) bytes += name.size() + content.size();
  return bytes;
}

// An append of at least SharedBytes::kWorthBytes. It is made before any lock is taken, and not
// copied again until RocksDB has it.
struct LargeAppend {
  [[nodiscard]] size_t byte_count() const { return frames.size() + bytes_in(records); }

  std::string frames;
  SharedRecords records = {};  // That are not of keys.
};

class FrameQueue {
 public:
  // A batch ends when it has this size. Each is copied several times, which is much cheaper while
  // it fits the processor's cache.
  static constexpr size_t kBatchBytes = size_t{128} << 10;

  // In place of a slot: the batch begins with an order of FrameLog::keep_flushes().
  static constexpr SlotIndex kForeignSlots = 0xffff;

  // What is appended in one call.
  struct Append {
    [[nodiscard]] size_t byte_count() const {
      return large ? large->byte_count() : bytes_in(frames);
    }

    std::span<const std::string_view> frames = {};
    std::optional<SlotIndex> replaced = {};  // All that the disk has of this slot is erased first.
    std::shared_ptr<const LargeAppend> large = {};  // Instead of `frames`.
  };
  struct Batch {
    std::string_view frames;  // Valid until the queue changes.
    std::optional<SlotIndex> replaced;
    std::shared_ptr<const LargeAppend> large = {};  // Unless null, the batch is this alone.
  };

  void append(const Append& more) {
    if (starts_.empty() || more.replaced || more.large || starts_.back().large ||
        bytes_.size() - starts_.back().offset >= kBatchBytes) {
      starts_.push_back({bytes_.size(), more.replaced, more.large});
    }
    if (more.large) {
      large_bytes_ += more.byte_count();
    } else {
      for (const std::string_view frame : more.frames) bytes_.append(frame);
    }
  }
  // Appends the batches of another queue, from its batch `first` on.
  void append_batches(const FrameQueue& other, size_t first = 0) {
    for (size_t i = first; i < other.batch_count(); ++i) {
      const Batch next = other.batch(i);
      append({{&next.frames, 1}, next.replaced, next.large});
    }
  }
  // Keeps the memory for the next frames, unless it is more than `kept_bytes_max`.
  void clear(size_t kept_bytes_max) {
    bytes_.clear();
    starts_.clear();
    large_bytes_ = 0;
    if (bytes_.capacity() > kept_bytes_max) std::string().swap(bytes_);
  }

  // A queue without bytes is not empty if it replaces a slot.
  [[nodiscard]] bool empty() const { return starts_.empty(); }
  [[nodiscard]] size_t byte_count() const { return bytes_.size() + large_bytes_; }
  [[nodiscard]] size_t large_bytes() const { return large_bytes_; }
  // Of what it takes until it is written. RocksDB copies a large frame whole, twice at once.
  [[nodiscard]] size_t memory_bytes() const { return byte_count() + 2 * large_bytes_; }
  [[nodiscard]] size_t batch_count() const { return starts_.size(); }
  [[nodiscard]] Batch batch(size_t index) const {
    const Start& start = starts_[index];
    if (start.large) return {start.large->frames, start.replaced, start.large};
    const size_t end = index + 1 < starts_.size() ? starts_[index + 1].offset : bytes_.size();
    return {std::string_view(bytes_).substr(start.offset, end - start.offset), start.replaced};
  }

 private:
  struct Start {
    size_t offset = 0;
    std::optional<SlotIndex> replaced;
    std::shared_ptr<const LargeAppend> large;
  };

  std::string bytes_;
  std::vector<Start> starts_;
  size_t large_bytes_ = 0;
};

// Reads a batch. Calls visit_delta(delta, frame, whether it is the frame's only one) and
// visit_change(key, change).
template <class VisitDelta, class VisitChange>
void for_each_queued(std::string_view queue, VisitDelta&& visit_delta, VisitChange&& visit_change) {
  std::vector<Delta> deltas;
  while (!queue.empty()) {
    if (const std::optional<Change> change = Change::take(&queue)) {
      visit_change(RecordKey::read(change->key), *change);
      continue;
    }
    const std::string_view frame = take_frame(&queue);
    std::string refused = read_frame(frame, &deltas);
    DYNO_CHECK(refused.empty());
    for (const Delta& delta : deltas) visit_delta(delta, frame, deltas.size() == 1);
  }
}

}  // namespace dyno
