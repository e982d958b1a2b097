// SPDX-License-Identifier: Apache-2.0
#include "src/peers/serving/node_locks.h"

#include <algorithm>
#include <string>

#include "engine/base/system_clock.h"
#include "protocol/link_messages.h"
#include "src/peers/host/lane_host.h"
#include "src/peers/host/ring_state.h"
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

NodeLocks::NodeLocks(const RingState& ring, const Log& log, uint64_t process)
    : ring_(ring), log_(log), process_(process), table_([this] {
        for (LaneHost* thread : threads_) thread->disk_moved();
      }) {}

int64_t NodeLocks::clock_us() {
  return monotonic_us();
}

void NodeLocks::greeted(NodeIndex node, uint64_t features) {
  const std::lock_guard lock(mutex_);
  if ((features & kLocksKeys) == 0) {
    older_.insert(node);
  } else {
    older_.erase(node);
  }
  has_older_.store(!older_.empty());
}

bool NodeLocks::is_everywhere() const {
  if (!has_older_.load(std::memory_order_relaxed)) [[likely]]
    return true;
  const SharedView view = ring_.view();
  const std::lock_guard lock(mutex_);
  return std::ranges::all_of(older_, [&](NodeIndex node) {
    return ring_.topology()->is_retired(node) ||
           (node < view->nodes.size() && view->nodes[node].is_given_up);
  });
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
