// SPDX-License-Identifier: Apache-2.0
//
// The console's history, events, outages and slow commands.
#include <doctest/doctest.h>

#include <cmath>
#include <string>

#include "src/admin/event_log.h"
#include "src/admin/history.h"
#include "src/admin/outages.h"
#include "src/admin/slow_rows.h"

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
  const std::vector<History::Point> totals = history.totals();
  REQUIRE(totals.size() == 2);
  const auto& values = totals[0].values;
  CHECK(std::vector(values.begin(), values.begin() + 4) == std::vector<float>{300, 1, 30, 70});
  CHECK(std::isnan(values[4]));
}

TEST_CASE("a node is down from when it fell silent, and so is one that has stood still") {
  EventLog log;
  log.look(1000, {{{0, kUp}, {1, kUp}}, ""});
  log.look(4000, {{{0, kUp}, {1, kAway}}, "", {{1, 2345}}});
  log.look(5000, {{{0, kUp}, {1, kAway}}, "", {{1, 2345}}, {1}});
  log.look(6000, {{{0, kUp}, {1, kAway}}, "", {{1, 2345}}, {1}});
  CHECK(log.changed_ms(1) == 2345);
  log.note_pause(0, 20'000);
  CHECK(told(log) == "2345 state DOWN;5000 overrun ;6000 state DOWN;20000 state NORMAL;");
}

// Node 0 looks. Node 1 has started at 3 s, and has points until 20 s.
struct Watched {
  Watched() {
    look(1000, kUp);
    log.note_start(0, 1000, "v");
    log.note_start(1, 3000, "v");
    add_points({10, 20});
  }
  void look(int64_t at_ms, NodeState state) { log.look(at_ms, {{{0, kUp}, {1, state}}, ""}); }
  void add_points(std::initializer_list<int64_t> times_s) {
    for (const int64_t at_s : times_s) history.add(1, {at_s, {1}}, at_s);
  }
  [[nodiscard]] std::string outages(int64_t now_ms, NodeIndex node = 1) const {
    std::string text;
    for (const Outage& outage : outages_of(node, history, log, now_ms)) {
      text += std::to_string(outage.from_ms) + "-" + std::to_string(outage.to_ms) + ";";
    }
    return text;
  }

  EventLog log;
  History history;
};

TEST_CASE("a chart lacks a node from its death to its start") {
  Watched ring;
  CHECK(ring.outages(29'000) == "");
  ring.look(24'000, kAway);
  CHECK(ring.outages(26'000) == "24000-26000;");
  SUBCASE("within a step") {
    ring.log.note_start(1, 27'000, "v");
    ring.look(28'000, kUp);
    ring.add_points({30});
    CHECK(ring.outages(31'000) == "24000-27000;");
  }
  SUBCASE("after several") {
    ring.log.note_start(1, 47'000, "v");
    ring.look(48'000, kUp);
    CHECK(ring.outages(49'000) == "24000-47000;");
    ring.add_points({50});
    CHECK(ring.outages(51'000) == "24000-47000;");
  }
  SUBCASE("or to its removal") {
    ring.log.look(40'000, {{{0, kUp}}, ""});
    CHECK(ring.outages(99'000) == "24000-40000;");
  }
}

TEST_CASE("a chart lacks no node that was cut off, has left, or had not joined") {
  Watched ring;
  ring.look(24'000, kAway);
  ring.look(45'000, kUp);
  ring.add_points({30, 40, 50});
  ring.log.look(55'000, {{{0, kUp}, {2, kUp}}, ""});
  ring.log.note_start(2, 55'100, "v");
  ring.history.add(2, {60, {1}}, 60);
  CHECK(ring.outages(99'000) == "");
  CHECK(ring.outages(65'000, 2) == "");
  // This one has never been heard of.
  CHECK(ring.outages(65'000, 3) == "1000-65000;");
}

TEST_CASE("a slow command has the node that ran it, and the client that sent it") {
  std::map<NodeIndex, Diagnosis> diagnoses;
  diagnoses[0].slow = {{100, 900, "EVAL", {"EVAL", "long"}, "ann"},
                       {100, 800, "GET", {"GET", "held up"}, "bob"},
                       {200, 700, "EXEC", {"EXEC", "SORT"}, "cid"},
                       {300, 600, "MGET", {"MGET", "a", "b"}, "dan"},
                       {300, 600, "MGET", {"MGET", "c", "d"}, "eve"}};
  diagnoses[1].slow = {{100, 890, "EVAL", {"EVAL", "long"}, ""},
                       {200, 690, "SORT", {"SORT", "list"}, ""},
                       {300, 590, "MGET", {"MGET", "a"}, ""}};
  std::string text;
  for (const auto& [command, node, through] : slow_rows(diagnoses)) {
    text.append(command.name).append(" ").append(command.client) += " at " + std::to_string(node);
    text += through == kNoNode ? ";" : " through " + std::to_string(through) + ";";
  }
  CHECK(text ==
        "EVAL ann at 1 through 0;SORT cid at 1 through 0;MGET  at 1;GET bob at 0;MGET dan at "
        "0;MGET eve at 0;");
}

TEST_CASE("a slow command keeps its client if the request has timed out meanwhile") {
  std::map<NodeIndex, Diagnosis> diagnoses;
  diagnoses[0].slow = {{50, 2'000'000, "EVAL", {"EVAL", "endless"}, "earlier"},
                       {102, 2'000'000, "EVAL", {"EVAL", "endless"}, "ann"},
                       {107, 2'000'000, "EVAL", {"EVAL", "endless"}, "later"}};
  diagnoses[1].slow = {{109, 9'000'000, "EVAL", {"EVAL", "endless"}, ""}};
  const std::vector<SlowRow> rows = slow_rows(diagnoses);
  REQUIRE(rows.size() == 3);
  CHECK(rows[0].command.client == "ann");
  CHECK(rows[0].node == 1);
  CHECK(rows[0].through == 0);
}

}  // namespace dyno::ring_record_test
