// SPDX-License-Identifier: Apache-2.0
//
// What is counted of clients that are turned away, and the limit on warnings about strangers.
#include "src/clients/client_log.h"

#include <doctest/doctest.h>

#include "engine/base/system_clock.h"
#include "tests/support/idle_home.h"

namespace dyno::client_log_test {

struct Logged {
  Config config;
  Log log{config.log};
  ClientLog clients{log};
};

TEST_CASE_FIXTURE(Logged, "each limit has its own count") {
  IdleHome home;
  const Client client(home, -1, "here", "there", false);
  clients.log_limit(client, "query buffer", 1);
  clients.log_limit(client, "output buffer", 1);
  clients.log_limit(client, "output buffer", 1);
  clients.log_protocol_error(client, "bad");
  CHECK(clients.counts().clients_over_query_limit == 1);
  CHECK(clients.counts().clients_over_output_limit == 2);
  CHECK(clients.counts().protocol_errors == 1);
  clients.reset_counts();
  CHECK(clients.counts().clients_over_output_limit == 0);
}

TEST_CASE_FIXTURE(Logged, "strangers get ten warnings a second") {
  const int64_t first_s = unix_time_ms() / 1000;
  int warnings = 0;
  for (int i = 0; i < 1000; ++i) warnings += clients.may_warn_of_stranger() ? 1 : 0;
  CHECK(warnings >= 10);
  CHECK(warnings <= 10 * (unix_time_ms() / 1000 - first_s + 1));
}

}  // namespace dyno::client_log_test
