// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/log/write_ahead_log.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "engine/disk/log/segment.h"

namespace dyno {
namespace {

// Zeros double the bytes that are written. That pays after so many syncs in a row of one record of
// at most this size.
constexpr size_t kSmallSyncsLeast = 16;
constexpr size_t kSmallRecordBytes = size_t{16} << 10;
constexpr size_t kZerosAheadBytes = size_t{256} << 10;

}  // namespace

std::string WriteAheadLog::open(uint64_t next, bool may_have_failed) {
  std::vector<LogFolder::Listed> found;
  if (std::string why = folder_.list(&found); !why.empty()) return why;
  // The newest first, so that a crash leaves no gap.
  for (; !found.empty() && found.back().first >= next; found.pop_back()) {
    if (std::string why = folder_.remove(found.back().first); !why.empty()) return why;
  }
  for (const auto& [first, bytes] : found) {
    SharedSegmentFile file;
    std::string why = folder_.open(first, &file);
    if (why.empty()) why = file->sync();
    if (!why.empty()) return why;
    segments_.push_back({first, bytes});
  }
  next_ = synced_ = next;
  doubted_ = may_have_failed ? next : 0;
  return folder_.sync();
}

std::string WriteAheadLog::begin_segment() {
  SharedSegmentFile file;
  if (std::string why = folder_.create(next_, &file); !why.empty()) return why;
  tail_ = {{next_, 0, std::move(file)}};
  const std::lock_guard lock(mutex_);
  segments_.push_back(tail_);
  has_new_name_ = true;
  return {};
}

void WriteAheadLog::rotate() {
  if (tail_.bytes != 0) tail_ = {};
}

std::string WriteAheadLog::append(std::span<const std::string_view> payload, bool sync) {
  std::unique_lock lock(mutex_);
  if (!failure_.empty()) return failure_;
  const bool is_doubted = !segments_.empty() && segments_.front().first < doubted_;
  const uint64_t synced = is_doubted ? 0 : synced_;
  lock.unlock();
  if (tail_.file == nullptr) {
    if (std::string why = begin_segment(); !why.empty()) return why;
  }
  const RecordHead head = RecordHead::of(payload, synced);
  const auto head_bytes = head.bytes_at({tail_.first, tail_.bytes});
  std::vector<std::string_view> parts;
  parts.reserve(payload.size() + 1);
  parts.emplace_back(head_bytes.data(), head_bytes.size());
  parts.insert(parts.end(), payload.begin(), payload.end());
  if (std::string why = tail_.file->write(tail_.bytes, parts); !why.empty()) {
    cut_tail();
    return why;
  }
  tail_.bytes += RecordHead::kBytes + head.size;
  lock.lock();
  segments_.back().bytes = tail_.bytes;
  ++next_;
  lock.unlock();
  tail_.small_syncs = sync && head.size <= kSmallRecordBytes ? tail_.small_syncs + 1 : 0;
  if (tail_.small_syncs > kSmallSyncsLeast) write_zeros_ahead();
  return sync ? this->sync() : "";
}

// Page by page: Linux would cache more as one unit, and write all of that with each sync.
void WriteAheadLog::write_zeros_ahead() {
  static constexpr std::array<char, 4096> kPage{};
  uint64_t& end = tail_.zeros_end = std::max(tail_.zeros_end, tail_.bytes);
  if (end >= tail_.bytes + 2 * kSmallRecordBytes) return;
  while (end < tail_.bytes + kZerosAheadBytes) {
    const std::string_view zeros(kPage.data(), kPage.size() - end % kPage.size());
    // The disk is nearly full, but may well have room for the next records.
    if (!tail_.file->write(end, {&zeros, 1}).empty()) return cut_tail();
    end += zeros.size();
  }
}

// What a failed write has left would look like damage behind a shorter record, also if only a loss
// of power brings it back.
void WriteAheadLog::cut_tail() {
  tail_.zeros_end = tail_.small_syncs = 0;
  const std::lock_guard alone(syncing_);
  std::string why = tail_.file->truncate(tail_.bytes);
  if (why.empty()) why = tail_.file->sync();
  const std::lock_guard lock(mutex_);
  if (failure_.empty()) failure_ = why;
}

std::string WriteAheadLog::sync() {
  const std::lock_guard alone(syncing_);
  std::unique_lock lock(mutex_);
  if (!failure_.empty() || synced_ == next_) return failure_;
  const uint64_t end = next_;
  const bool has_new_name = std::exchange(has_new_name_, false);
  std::vector<SharedSegmentFile> files;
  for (Segment& each : segments_) {
    if (each.file == nullptr) continue;
    files.push_back(&each == &segments_.back() ? each.file : std::exchange(each.file, nullptr));
  }
  lock.unlock();
  std::string why;
  for (const SharedSegmentFile& file : files) {
    if (why.empty()) why = file->sync();
  }
  if (why.empty() && has_new_name) why = folder_.sync();
  lock.lock();
  if (why.empty()) synced_ = end;
  return failure_ = why;
}

std::string WriteAheadLog::failure() const {
  const std::lock_guard lock(mutex_);
  return failure_;
}

void WriteAheadLog::drop_before(uint64_t segment) {
  std::unique_lock lock(mutex_);
  while (segments_.size() > 1 && segments_.front().first < segment) {
    const uint64_t first = segments_.front().first;
    lock.unlock();
    if (!folder_.remove(first).empty()) return;
    lock.lock();
    segments_.pop_front();
  }
}

uint64_t WriteAheadLog::bytes_from(uint64_t segment) const {
  const std::lock_guard lock(mutex_);
  uint64_t bytes = 0;
  for (const Segment& each : segments_) bytes += each.first >= segment ? each.bytes : 0;
  return bytes;
}

}  // namespace dyno
