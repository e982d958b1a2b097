// SPDX-License-Identifier: Apache-2.0
//
// How a client's command becomes a request that any node can run.
#include "src/routing/requests/routed_request.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "tests/support/routing_rig.h"

namespace dyno::routed_request_test {

TEST_CASE_FIXTURE(RoutingRig, "MOVE and COPY also touch their key in the other database") {
  const auto databases = [&](std::string_view line) {
    std::string all;
    for (const RequestKey& key : request(line).keys) all += key.name + std::to_string(key.db);
    return all;
  };
  CHECK(databases("MOVE a 3") == "a0a3");
  CHECK(databases("COPY a b DB 2") == "a0b0b2");
  CHECK(databases("COPY a b") == "a0b0");
  CHECK(databases("MOVE a 0") == "a0");
  CHECK(databases("MOVE a -1") == "a0");
}

TEST_CASE_FIXTURE(RoutingRig, "a script that this node knows travels as text, once") {
  const std::string sha = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";
  const TestCommand by_text = command("EVAL 'return 1' 0");
  const TestCommand by_name = command("EVALSHA " + sha + " 0");
  CHECK(request("EVAL 'return 1' 0").command == by_text.bytes);
  SentScripts sent;
  std::string out;
  append_for_others(&out, by_name.args, &sent);
  append_for_others(&out, by_name.args, &sent);
  CHECK(out == by_text.bytes + by_name.bytes);
}

}  // namespace dyno::routed_request_test
