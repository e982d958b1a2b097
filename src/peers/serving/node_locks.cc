// SPDX-License-Identifier: Apache-2.0
#include "src/peers/serving/node_locks.h"

#include <string>

#include "engine/base/system_clock.h"
#include "src/peers/host/lane_host.h"
#include "src/stats/log.h"

namespace dyno {
namespace {

constexpr int64_t kMinuteUs = 60'000'000;

// "bull:*:" for "bull:mail:wait", "rq:" for "rq:queues".
std::string group_for(std::string_view key) {
  constexpr size_t kPrefixBytesMax = 64;
  const size_t colon = key.substr(0, kPrefixBytesMax).find(':');
  if (colon == std::string_view::npos) return "(the keys have no prefix)";
  const bool has_more = key.find(':', colon + 1) != std::string_view::npos;
  return std::string(key.substr(0, colon + 1)) + (has_more ? "*:" : "");
}

}  // namespace

NodeLocks::NodeLocks(const Log& log, uint64_t process)
    : log_(log),
      process_(process),
      table_(
          [this] {
            for (LaneHost* thread : threads_) thread->disk_moved();
          },
          [this](std::span<const SlotIndex> slots) { note_atomic_write(slots); }) {}

int64_t NodeLocks::clock_us() {
  return monotonic_us();
}

void NodeLocks::note_script_across(std::string_view key) {
  constexpr int64_t kManyInMinute = 100;
  const int64_t now_us = clock_us();
  const std::lock_guard lock(mutex_);
  if (now_us - scripts_since_us_ > kMinuteUs) {
    scripts_since_us_ = now_us;
    scripts_ = 0;
  }
  if (++scripts_ < kManyInMinute || now_us < next_hint_us_) return;
  next_hint_us_ = now_us + 60 * kMinuteUs;
  log_.write(LogLevel::kNotice,
             "scripts keep using keys of several owners, which takes a round trip for each call: "
             "an entry in ring.key_groups would keep their keys together",
             {{"group", group_for(key)}});
}

}  // namespace dyno
