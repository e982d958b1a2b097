// SPDX-License-Identifier: Apache-2.0
//
// CLIENT PAUSE: what it holds back, and that it only ever grows until it ends.
#include "src/clients/client_pause.h"

#include <doctest/doctest.h>

#include "tests/support/engine_client.h"

namespace dyno::client_pause_test {

struct Paused {
  bool holds(std::vector<std::string_view> args) {
    return pause.holds_back(client.session(), args);
  }

  EngineClient client{kStringCommands, kTransactionCommands};
  int resumed = 0;
  ClientPause pause{client.executor().commands(), client.executor().keyspace(),
                    [this] { ++resumed; }};
  const int64_t later_ms = unix_time_ms() + 3'600'000;
};

TEST_CASE_FIXTURE(Paused, "a pause of writes lets reads and invalid commands pass") {
  CHECK_FALSE(holds({"SET", "k", "v"}));
  pause.begin(later_ms, /*all=*/false);
  CHECK(holds({"SET", "k", "v"}));
  CHECK_FALSE(holds({"GET", "k"}));
  CHECK_FALSE(holds({"SET", "k"}));
  pause.end();
  CHECK(resumed == 1);
  CHECK_FALSE(holds({"SET", "k", "v"}));
}

TEST_CASE_FIXTURE(Paused, "queued writes wait with their EXEC") {
  pause.begin(later_ms, /*all=*/false);
  client("MULTI");
  client("GET k");
  CHECK_FALSE(holds({"EXEC"}));
  CHECK_FALSE(holds({"SET", "k", "v"}));
  client("SET k v");
  CHECK(holds({"EXEC"}));
}

TEST_CASE_FIXTURE(Paused, "a second pause neither shortens nor narrows the first") {
  pause.begin(later_ms, /*all=*/true);
  pause.begin(1, /*all=*/false);
  CHECK(pause.look());
  CHECK(holds({"GET", "k"}));
}

TEST_CASE_FIXTURE(Paused, "clients go on once when the time is over") {
  pause.begin(1, /*all=*/true);
  CHECK_FALSE(pause.look());
  CHECK_FALSE(pause.look());
  CHECK(resumed == 1);
}

}  // namespace dyno::client_pause_test
