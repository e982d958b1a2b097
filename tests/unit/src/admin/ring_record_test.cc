// SPDX-License-Identifier: Apache-2.0
//
// The console's history and events.
#include <doctest/doctest.h>

#include <cmath>
#include <string>

#include "src/admin/event_log.h"
#include "src/admin/history.h"

namespace dyno::ring_record_test {

constexpr NodeState kUp = NodeState::kNormal;
constexpr NodeState kAway = NodeState::kDown;

std::string told(const EventLog& log) {
  std::string text;
  for (const EventLog::Event& event : log.events()) {
    text += std::to_string(event.at_ms) + " " + event.kind + " " + event.detail + ";";
  }
  return text;
}

TEST_CASE("nodes that come and go are events, but meeting one for the first time is not") {
  EventLog log;
  log.look(10, {{{0, kUp}, {1, kAway}}, "a"});
  log.look(20, {{{0, kUp}, {1, kUp}}, "a"});
  log.look(30, {{{0, kUp}, {1, kUp}, {700, NodeState::kLoading}}, "a"});
  log.look(40, {{{0, kUp}, {1, kAway}, {700, NodeState::kLoading}}, "a"});
  CHECK(log.changed_ms(1) == 40);
  log.look(50, {{{0, kUp}, {700, NodeState::kLoading}}, "b"});
  CHECK(told(log) == "30 joined ;40 state DOWN;50 left ;50 levels b;");
  CHECK(log.nodes_at(25) == 2);
  CHECK(log.nodes_at(45) == 3);
  CHECK(log.nodes_at(55) == 2);
}

TEST_CASE("a new process inherits only what it has not seen, and keeps the latest events") {
  EventLog log;
  log.look(100, {{{0, kUp}, {1, kAway}}, ""});
  log.note_start(1, 5, "v");
  log.inherit({{5, 1, "started", "v"}, {60, 1, "state", "DOWN"}, {120, 0, "state", "NORMAL"}});
  CHECK(told(log) == "5 started v;60 state DOWN;");
  CHECK(log.changed_ms(1) == 60);
  for (int64_t at_ms = 200; at_ms < 2200; ++at_ms) log.note_start(0, at_ms, "v");
  CHECK(log.events().size() == EventLog::kEventsMax);
  CHECK(log.events().back().at_ms == 2199);
}

TEST_CASE("the history is an hour long") {
  History history;
  for (int64_t now_s = 10'000; now_s <= 20'000; now_s += History::kStepS) {
    history.add(3, {now_s, {1}}, now_s);
    history.forget_old(now_s);
  }
  for (const int64_t at_s : {20'000, 19'995, 90'000, 100}) history.add(3, {at_s, {2}}, 20'000);
  CHECK(history.of(3).size() == 361);
  CHECK(history.of(3).front().at_s == 20'000 - 3600);
  CHECK(history.after(3, 19'990).at(0).values.at(0) == 1);
}

TEST_CASE("requests add up, latencies do not, and what a node does not know is left out") {
  History history;
  history.add(0, {10, {100, 1, NAN, 70}}, 20);
  history.add(9, {10, {200, NAN, 30, 50}}, 20);
  history.add(9, {20, {5}}, 20);
  const std::vector<History::Total> totals = history.totals();
  REQUIRE(totals.size() == 2);
  const auto& values = totals[0].point.values;
  CHECK(std::vector(values.begin(), values.begin() + 4) == std::vector<float>{300, 1, 30, 70});
  CHECK(std::isnan(values[4]));
  CHECK(totals[0].nodes == 2);
  CHECK(totals[1].nodes == 1);
}

}  // namespace dyno::ring_record_test
