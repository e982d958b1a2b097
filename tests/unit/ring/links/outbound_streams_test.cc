// SPDX-License-Identifier: Apache-2.0
//
// How the streams of a lane follow their links, their peers' answers and the view.
#include "ring/links/outbound_streams.h"

#include <doctest/doctest.h>

#include "tests/support/lane_parts.h"

namespace dyno::outbound_streams_test {
namespace {

struct Example : LaneParts {
  std::vector<Message> sent(NodeIndex node) {
    std::string bytes;
    (void)streams.to(node)->fill(&bytes);
    return take(bytes);
  }

  OutboundStreams outbound{context, streams, logs, store, store, store};
};

TEST_CASE_FIXTURE(Example, "a peer cannot expect, acknowledge or refuse what was never sent") {
  CHECK(!outbound.link_up(now, 1, /*next=*/9, false));
  REQUIRE(outbound.link_up(now, 1, /*next=*/0, false));
  publish("a");
  publish("b");
  REQUIRE(!sent(1).empty());
  CHECK(!outbound.handle_ack(now, 1, body_of(Ack{3})).valid);
  CHECK(outbound.handle_ack(now, 1, body_of(Ack{1})).through == 1);
  CHECK(!outbound.handle_refused(1, body_of(RefusedFrame{3, "why"})).valid);
  CHECK(outbound.handle_refused(1, body_of(RefusedFrame{2, "why"})).valid);
  CHECK((outbound.refused_frames() == 1 && outbox.refusals.at(0).reason == "why"));
}

TEST_CASE_FIXTURE(Example, "only a stream to another datacenter begins with a small window") {
  for (const NodeIndex node : {1, 2}) REQUIRE(outbound.link_up(now, node, 0, false));
  for (int i = 0; i < 10; ++i) publish(std::string(WanWindow::kFirstBytes / 2, 'x'));
  for (const NodeIndex node : {1, 2}) REQUIRE(!sent(node).empty());
  CHECK(!streams.to(1)->is_backed_up());
  CHECK(streams.to(2)->is_backed_up());
}

TEST_CASE_FIXTURE(Example, "a new process gets no old writes whose tombstones may have gone") {
  publish("a");
  store.crowded = true;
  REQUIRE(outbound.link_up(now, 1, /*next=*/0, /*takes_hints=*/false));
  CHECK(sent(1).at(0).kind == MessageKind::kReset);
}

TEST_CASE_FIXTURE(Example, "marks come regularly, and at once when the view wants them") {
  const Stamp stamp = store.next_stamp();
  outbound.handle_timeout(now);
  outbound.handle_timeout(now);
  REQUIRE(notes<MarkSeen>().size() == 1);
  CHECK(notes<MarkSeen>()[0].watermark == stamp);
  CHECK(outbound.next_timeout() == options.mark_us);
  seen->wants_marks = true;
  outbound.follow_states(now, *seen);
  CHECK(outbound.next_timeout() == now.mono_us);
}

}  // namespace
}  // namespace dyno::outbound_streams_test
