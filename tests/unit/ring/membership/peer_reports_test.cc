// SPDX-License-Identifier: Apache-2.0
//
// What is kept of a peer's reports when its link or its process ends.
#include "ring/membership/peer_reports.h"

#include <doctest/doctest.h>

#include "tests/support/played_peers.h"

namespace dyno::peer_reports_test {
namespace {

TEST_CASE("claims end with the link, and the clock stays") {
  PlayedPeers ring;
  PeerReports& reports = ring.members.reports;
  reports.heard(1, 300, 200, 250);
  CHECK(reports.of(1).complete == 200);
  CHECK(reports.of(1).known_near == 250);
  reports.link_down(1);
  CHECK(reports.of(1).complete == 0);
  CHECK(reports.of(1).known_near == 0);
  CHECK(reports.of(1).clock == 300);
}

TEST_CASE("a successor inherits how far the writes of its predecessor survive") {
  PlayedPeers ring;
  PeerReports& reports = ring.members.reports;
  reports.replace_process(1, {7, 0});
  reports.heard(1, ring.clock(), 0, 0);
  View view;
  view.nodes.resize(3);
  view.nodes[1].complete = ring.clock();  // Its own claim proves nothing.
  view.nodes[2].complete = ring.clock(-100);
  reports.note_survivals(view, ring.members.absence);
  // Far beyond its last clock: that passes over what it never sent.
  view.nodes[2].complete = ring.clock(10'000);
  reports.note_survivals(view, ring.members.absence);
  CHECK(reports.of(1).survives == ring.clock(-100));
  reports.replace_process(1, {8, 0});
  CHECK(reports.of(1).survives == 0);
  CHECK(reports.of(1).former.incarnation == 7);
  CHECK(reports.of(1).former.survives == ring.clock(-100));
  REQUIRE(reports.known().size() == 2);
  CHECK(reports.known()[1].incarnation == 8);
}

}  // namespace
}  // namespace dyno::peer_reports_test
