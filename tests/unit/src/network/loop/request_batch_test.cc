// SPDX-License-Identifier: Apache-2.0
//
// How the input of clients becomes a batch of requests.
#include "src/network/loop/request_batch.h"

#include <doctest/doctest.h>

#include "tests/support/loop_rig.h"

namespace dyno::request_batch_test {

struct Rig : LoopRig {
  static constexpr std::string_view kGet = "*2\r\n$3\r\nGET\r\n$1\r\nk\r\n";

  bool parse(Client& from, size_t gets, std::string_view rest = "") {
    for (size_t i = 0; i < gets; ++i) from.in.append(kGet);
    from.in.append(rest);
    return batch.parse(from, RequestLimits{});
  }
};

TEST_CASE_FIXTURE(Rig, "a batch has the complete requests of several clients, and their hashes") {
  Client& other = connect();
  CHECK(!parse(client, 2, "*2\r\n$3\r\nGE"));
  CHECK(!parse(other, 1));
  batch.prefetch();
  REQUIRE(batch.requests().size() == 3);
  CHECK(client.parsed == 2 * kGet.size());
  const ParsedRequest& last = batch.requests().back();
  CHECK(last.client == &other);
  CHECK(std::ranges::equal(batch.args(last), Words{"GET", "k"}));
  CHECK(last.prefetched);
  CHECK(last.prefetch.hash.token == engine.keyspace().hash("k").token);
}

TEST_CASE_FIXTURE(Rig, "a long pipeline is taken a batch at a time") {
  CHECK(parse(client, RequestBatch::kRequestsMax + 1));
  CHECK(batch.is_full());
  batch.clear();
  CHECK(!parse(client, 0));
  CHECK(batch.requests().size() == 1);
}

TEST_CASE_FIXTURE(Rig, "a client that has not signed in gives one request at a time") {
  client.authenticated = false;
  CHECK(parse(client, 2));
  CHECK(batch.requests().size() == 1);
}

TEST_CASE_FIXTURE(Rig, "a client that had to stop is parsed again, also its malformed input") {
  CHECK(!parse(client, 1, "*x\r\n"));
  CHECK(client.protocol_failed);
  queue.pause(client);
  batch.clear();
  CHECK(client.parsed == 0);
  CHECK(!client.protocol_failed);
  CHECK(!parse(client, 0));
  CHECK(batch.requests().size() == 1);
}

TEST_CASE_FIXTURE(Rig, "the arguments of a long command outlive its batch") {
  CHECK(!parse(client, 1));
  const Args args = batch.args(batch.requests()[0]);
  const Words held = batch.abandon();
  CHECK(batch.requests().empty());
  CHECK(held.data() == args.data());
}

}  // namespace dyno::request_batch_test
