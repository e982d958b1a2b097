// SPDX-License-Identifier: Apache-2.0
#include "src/storage/log/frame_queue.h"

namespace dyno {

size_t FrameQueue::entry_bytes(const OfEntry& of_entry) {
  if (const auto* kept = std::get_if<GroupEntry>(&of_entry)) {
    return sizeof(EntryId) + kept->entry->byte_count();
  }
  return std::holds_alternative<EntryId>(of_entry) ? sizeof(EntryId) : 0;
}

void FrameQueue::append(const Append& more) {
  if (starts_.empty() || more.replaced || more.large || starts_.back().large ||
      bytes_.size() - starts_.back().offset >= kBatchBytes) {
    starts_.push_back({bytes_.size(), notes_.size(), more.replaced, more.large});
  }
  if (!std::holds_alternative<std::monostate>(more.of_entry)) {
    add_note({bytes_.size() - starts_.back().offset, more.frame_bytes(), more.of_entry});
  }
  if (more.large) {
    shared_bytes_ += more.large->size();
    large_bytes_ += more.large->size();
  } else {
    for (const std::string_view frame : more.frames) bytes_.append(frame);
  }
}

void FrameQueue::add_note(Note note) {
  const size_t bytes = entry_bytes(note.of_entry);
  shared_bytes_ += bytes;
  if (bytes >= SharedBytes::kWorthBytes) large_bytes_ += bytes;
  const auto* place = std::get_if<EntryPlace>(&note.of_entry);
  if (place != nullptr && notes_.size() > starts_.back().first_note) {
    Note& last = notes_.back();
    const auto* before = std::get_if<EntryPlace>(&last.of_entry);
    if (before != nullptr && before->entry == place->entry && last.at + last.size == note.at &&
        before->offset + last.size == place->offset) {
      last.size += note.size;
      return;
    }
  }
  notes_.push_back(std::move(note));
}

void FrameQueue::append_batches(const FrameQueue& other, size_t first) {
  for (size_t i = first; i < other.batch_count(); ++i) {
    const Batch next = other.batch(i);
    append({{&next.frames, 1}, next.replaced, next.large});
    const size_t at = next.large ? 0 : bytes_.size() - starts_.back().offset - next.frames.size();
    for (const Note& note : next.notes) add_note({at + note.at, note.size, note.of_entry});
  }
}

void FrameQueue::clear(size_t kept_bytes_max) {
  bytes_.clear();
  starts_.clear();
  notes_.clear();
  shared_bytes_ = large_bytes_ = 0;
  if (bytes_.capacity() > kept_bytes_max) std::string().swap(bytes_);
}

FrameQueue::Batch FrameQueue::batch(size_t index) const {
  const Start& start = starts_[index];
  const bool is_last = index + 1 == starts_.size();
  const size_t end = is_last ? bytes_.size() : starts_[index + 1].offset;
  const size_t notes_end = is_last ? notes_.size() : starts_[index + 1].first_note;
  const std::string_view own = std::string_view(bytes_).substr(start.offset, end - start.offset);
  return {start.large ? std::string_view(*start.large) : own, start.replaced, start.large,
          std::span(notes_).subspan(start.first_note, notes_end - start.first_note)};
}

}  // namespace dyno
