// SPDX-License-Identifier: Apache-2.0
//
// What the slow log, the statistics and monitors are told of a command.
#include "src/server/command_reporter.h"

#include <doctest/doctest.h>

#include "tests/support/engine_client.h"
#include "tests/support/idle_home.h"

namespace dyno::command_reporter_test {

struct Reported {
  Config config;
  EngineClient engine{kStringCommands};
  CommandReporter reporter{config, engine.executor()};
  IdleHome home;
  Client client{home, -1, "10.0.0.1:5", "there", false};
  const std::vector<std::string_view> args{"GET", "k"};
  const CommandSpec& spec = *engine.executor().commands().find(args);
};

TEST_CASE_FIXTURE(Reported, "every command is counted, and only a slow one is logged") {
  engine.limits().slowlog_slower_us = 10'000;
  reporter.note_done(client, spec, args, 1, /*reply_bytes=*/5, /*failed=*/true);
  CHECK(reporter.slow_log().size() == 0);
  reporter.note_done(client, spec, args, uint64_t{1} << 34, /*reply_bytes=*/5, /*failed=*/false);
  REQUIRE(reporter.slow_log().size() == 1);
  CHECK(reporter.slow_log().newest(1)[0].address == "10.0.0.1:5");
  CHECK(reporter.stats().sum(spec, false).calls == 2);
  CHECK(reporter.stats().sum(spec, false).failed == 1);
}

TEST_CASE_FIXTURE(Reported, "a monitor sees who has sent a command") {
  reporter.monitors().add(7, home);
  reporter.show(client, args, /*in_script=*/false);
  reporter.show(client, args, /*in_script=*/true);
  REQUIRE(home.messages.size() == 2);
  CHECK(home.messages[0].ends_with("[0 10.0.0.1:5] \"GET\" \"k\"\r\n"));
  CHECK(home.messages[1].ends_with("[0 lua] \"GET\" \"k\"\r\n"));
}

}  // namespace dyno::command_reporter_test
