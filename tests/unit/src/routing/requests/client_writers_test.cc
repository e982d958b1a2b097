// SPDX-License-Identifier: Apache-2.0
//
// The processes that have run a client's writes.
#include "src/routing/requests/client_writers.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "tests/support/routing_rig.h"

namespace dyno::client_writers_test {

TEST_CASE_FIXTURE(RoutingRig, "a process is listed once, and a new write must be awaited again") {
  writers.note(client, 1);
  REQUIRE(client.writers.size() == 1);
  CHECK(writers.is_linked(client.writers[0]));
  client.writers[0].is_replicated = true;
  writers.note(client, 1);
  REQUIRE(client.writers.size() == 1);
  CHECK(!client.writers[0].is_replicated);
}

TEST_CASE_FIXTURE(RoutingRig,
                  "writes are everywhere once they survive and all racks are complete") {
  writers.note(client, 1);
  const ClientWriter writer = client.writers[0];
  for (View::NodeView& node : state.seen.nodes) node.complete = writer.until;
  CHECK(!writers.is_everywhere(writer));
  state.seen.nodes[1].survives = writer.until;
  CHECK(writers.is_everywhere(writer));
  state.seen.nodes[2].complete = writer.until - 1;
  CHECK(!writers.is_everywhere(writer));
}

TEST_CASE_FIXTURE(RoutingRig, "a restart loses the writes that have not survived") {
  writers.note(client, 1);
  state.seen.nodes[1].incarnation = 2;
  state.seen.nodes[1].former = {1, client.writers[0].until};
  note_lost_writes(state.seen, client);
  CHECK(!client.wait_tells_loss);
  --state.seen.nodes[1].former.survives;
  note_lost_writes(state.seen, client);
  CHECK(client.wait_tells_loss);
  CHECK(client.waitaof_tells_loss);
  CHECK(client.writers.empty());
}

}  // namespace dyno::client_writers_test
