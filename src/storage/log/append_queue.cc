// SPDX-License-Identifier: Apache-2.0
#include "src/storage/log/append_queue.h"

#include <utility>

#include "engine/base/system_clock.h"
#include "protocol/check.h"

namespace dyno {

void AppendQueue::append(const FrameQueue::Append& more) {
  count(more.byte_count());
  const size_t large_before = frames_.large_bytes();
  frames_.append(more);
  if (const size_t large = frames_.large_bytes() - large_before) large_bytes_.fetch_add(large);
  memory_bytes_.store(frames_.memory_bytes(), std::memory_order_relaxed);
}

void AppendQueue::count(size_t bytes) {
  if (frames_.empty()) {
    since_us_ = monotonic_us();
    if (oldest_us_.load() == 0) oldest_us_.store(since_us_);
  }
  position_ += bytes;
  ++appends_;
}

size_t AppendQueue::take(FrameQueue* room) {
  DYNO_CHECK(room->empty());
  std::swap(frames_, *room);
  memory_bytes_.store(0, std::memory_order_relaxed);
  return std::exchange(appends_, 0);
}

void AppendQueue::clear() {
  frames_.clear(bytes_max());
  memory_bytes_.store(0, std::memory_order_relaxed);
}

bool AppendQueue::note_written() {
  const bool was_late = is_late();
  oldest_us_.store(frames_.empty() ? 0 : since_us_);
  large_bytes_.store(frames_.large_bytes());
  return was_late;
}

int64_t AppendQueue::waited_us(int64_t now_us) const {
  constexpr size_t kSlowBytesPerUs = 20;
  const auto needed_us = static_cast<int64_t>(large_bytes_.load() / kSlowBytesPerUs);
  const int64_t since_us = oldest_us();
  return since_us == 0 ? 0 : std::max<int64_t>(now_us - since_us - needed_us, 0);
}

void AppendQueue::look_at_time(int64_t now_us) {
  const int64_t since_us = oldest_us();
  if (since_us != 0 && now_us - since_us > kLateUs) late_us_.store(since_us);
}

}  // namespace dyno
