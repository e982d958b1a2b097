// SPDX-License-Identifier: Apache-2.0
#include "src/admin/outages.h"

#include <algorithm>
#include <optional>
#include <span>

namespace dyno {
namespace {

constexpr int64_t kHistoryStepMs = History::kStepS * 1000;

// What a node's events say of the time from one of its points to the next, or to the present.
struct BetweenPoints {
  BetweenPoints(std::span<const EventLog::Event* const> events, int64_t from_ms, int64_t to_ms) {
    for (const EventLog::Event* event : events) {
      if (event->at_ms < from_ms || event->at_ms > to_ms) continue;
      const bool is_state = event->kind == "state";
      if (is_state && event->detail == node_state_name(NodeState::kDown)) {
        if (!down_ms) down_ms = event->at_ms;
        back_ms.reset();
      } else if (event->kind == "left") {
        left_ms = event->at_ms;
      } else if (event->kind == "started" || (is_state && down_ms)) {
        if (!back_ms) back_ms = event->at_ms;
        has_started |= !is_state;
      }
    }
  }

  std::optional<int64_t> down_ms;  // The first time,
  std::optional<int64_t> back_ms;  // and when it came back after the last.
  std::optional<int64_t> left_ms;
  bool has_started = false;
};

}  // namespace

std::vector<Outage> outages_of(NodeIndex node, const History& history, const EventLog& log,
                               int64_t now_ms) {
  // A node that runs may be so late with its points.
  constexpr int64_t kOverdueMs = 3 * kHistoryStepMs;
  std::vector<const EventLog::Event*> events;
  for (const EventLog::Event& event : log.events()) {
    if (event.node == node) events.push_back(&event);
  }
  std::vector<Outage> outages;
  // Of a node without a trace, figures are missing since anything is known.
  int64_t known_ms = !events.empty()        ? events.front()->at_ms
                     : log.events().empty() ? now_ms
                                            : log.events().front().at_ms;
  const auto add = [&](const BetweenPoints& between, int64_t until_ms) {
    const Outage outage{between.down_ms.value_or(known_ms),
                        between.left_ms.value_or(between.back_ms.value_or(until_ms))};
    const bool has_merely_left = between.left_ms && !between.down_ms;
    if (outage.from_ms < outage.to_ms && !has_merely_left) outages.push_back(outage);
  };
  const History::Points& points = history.of(node);
  if (!points.empty()) known_ms = std::min(known_ms, points.front().at_s * 1000);
  for (const History::Point& point : points) {
    const int64_t at_ms = point.at_s * 1000;
    const BetweenPoints between(events, known_ms, at_ms);
    // A node that was only cut off has all its points.
    const bool has_hole = at_ms - kHistoryStepMs > known_ms;
    if (has_hole || (between.down_ms && between.has_started)) add(between, at_ms - kHistoryStepMs);
    known_ms = at_ms;
  }
  const BetweenPoints since(events, known_ms, now_ms);
  if (since.down_ms || now_ms - known_ms > kOverdueMs) add(since, now_ms);
  return outages;
}

}  // namespace dyno
