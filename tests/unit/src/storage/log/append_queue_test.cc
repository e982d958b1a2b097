// SPDX-License-Identifier: Apache-2.0
//
// The positions of appended frames, and when writers have to wait.
#include "src/storage/log/append_queue.h"

#include <doctest/doctest.h>

#include <string>

namespace dyno::append_queue_test {
namespace {

constexpr size_t kBytesMax = 1000;

void append(AppendQueue& queue, size_t bytes) {
  const std::string frame(bytes, 'f');
  const std::string_view view = frame;
  queue.append({{&view, 1}});
}

TEST_CASE("positions count all bytes, wherever they are kept") {
  AppendQueue queue(kBytesMax);
  append(queue, 10);
  queue.count(5);
  queue.skip_position();
  CHECK(queue.position() == 16);
  FrameQueue taken;
  CHECK(queue.take(&taken) == 2);
  CHECK(taken.byte_count() == 10);
  CHECK(queue.frames().empty());
  CHECK(queue.appends() == 0);
  CHECK(queue.position() == 16);
}

TEST_CASE("it is worth a write when half full, and has room again once it is taken") {
  AppendQueue queue(kBytesMax);
  append(queue, kBytesMax / 2 - 1);
  CHECK(!queue.has_enough());
  append(queue, 1);
  CHECK(queue.has_enough());
  CHECK(!queue.is_full());
  append(queue, kBytesMax / 2);
  CHECK(queue.is_full());
  FrameQueue taken;
  queue.take(&taken);
  CHECK(!queue.is_full());
}

TEST_CASE("a disk does not seem to hang while it writes a large value") {
  constexpr int64_t kSecondUs = 1'000'000;
  AppendQueue queue(kBytesMax);
  const auto large = std::make_shared<const std::string>(40'000'000, 'v');
  queue.append({.large = large});
  FrameQueue taken;
  queue.take(&taken);
  CHECK(queue.waited_us(queue.oldest_us() + 2 * kSecondUs) == 0);
  CHECK(queue.waited_us(queue.oldest_us() + 5 * kSecondUs) == 3 * kSecondUs);
  append(queue, 1);
  CHECK(!queue.note_written());
  CHECK(queue.waited_us(queue.oldest_us() + kSecondUs) == kSecondUs);
}

TEST_CASE("a late frame makes it full until that frame is written") {
  AppendQueue queue(kBytesMax);
  append(queue, 1);
  FrameQueue taken;
  queue.take(&taken);
  queue.look_at_time(queue.oldest_us() + AppendQueue::kLateUs);
  CHECK(!queue.is_full());
  queue.look_at_time(queue.oldest_us() + AppendQueue::kLateUs + 1);
  CHECK(queue.is_full());
  CHECK(queue.note_written());
  CHECK(!queue.is_full());
  CHECK(queue.oldest_us() == 0);
}

}  // namespace
}  // namespace dyno::append_queue_test
