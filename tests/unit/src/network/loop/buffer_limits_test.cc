// SPDX-License-Identifier: Apache-2.0
//
// When a client's buffers are over their limits.
#include "src/network/loop/buffer_limits.h"

#include <doctest/doctest.h>

#include "tests/support/loop_rig.h"

namespace dyno::buffer_limits_test {

struct Rig : LoopRig {
  OutputLimit& limit = config.client.output_limits[static_cast<size_t>(ClientClass::kNormal)];
};

TEST_CASE_FIXTURE(Rig, "a hard limit holds at once, except for a transfer") {
  limit.bytes_hard = 10;
  client.out.append(std::string(10, 'x'));
  CHECK(limits.breach(client, 1) == CloseReason::kNone);
  client.out.push_back('x');
  CHECK(limits.breach(client, 1) == CloseReason::kOutputLimit);
  CHECK(process.client_log.counts().clients_over_output_limit == 1);
  client.is_transfer = true;
  CHECK(limits.breach(client, 1) == CloseReason::kNone);
}

TEST_CASE_FIXTURE(Rig, "a soft limit holds when it was exceeded for its whole time") {
  limit.bytes_soft = 1;
  limit.soft_seconds = 2;
  client.out.append("xx");
  CHECK(!limits.may_keep_output(client));
  CHECK(limits.breach(client, 1000) == CloseReason::kNone);
  client.out.clear();
  CHECK(limits.breach(client, 2000) == CloseReason::kNone);
  client.out.append("xx");
  CHECK(limits.breach(client, 4000) == CloseReason::kNone);
  CHECK(limits.breach(client, 6000) == CloseReason::kNone);
  CHECK(limits.breach(client, 6001) == CloseReason::kOutputLimit);
}

TEST_CASE_FIXTURE(Rig, "queued commands count as input") {
  config.client.query_buffer_bytes_max = 4;
  client.in.append("1234");
  CHECK(!limits.is_over_query_limit(client));
  client.queue_bytes = 1;
  CHECK(limits.breach(client, 1) == CloseReason::kQueryLimit);
}

TEST_CASE_FIXTURE(Rig, "a client that has not signed in may leave only little unread") {
  client.out.append(std::string(100'000, 'x'));
  CHECK(limits.breach(client, 1) == CloseReason::kNone);
  client.authenticated = false;
  CHECK(limits.breach(client, 1) == CloseReason::kOutputLimit);
}

TEST_CASE_FIXTURE(Rig, "without a limit a client waits for its reader, unless it still writes") {
  client.out.append(std::string(BufferLimits::kUnsentBytesMax + 1, 'x'));
  CHECK(limits.is_ahead_of_reader(client));
  client.in.append(client.out.view());
  CHECK(!limits.is_ahead_of_reader(client));
  client.in.clear();
  limit.bytes_hard = int64_t{1} << 30;
  CHECK(!limits.is_ahead_of_reader(client));
}

}  // namespace dyno::buffer_limits_test
