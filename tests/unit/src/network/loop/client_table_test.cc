// SPDX-License-Identifier: Apache-2.0
//
// How clients are found, reached during a long command, and given away.
#include "src/network/loop/client_table.h"

#include <doctest/doctest.h>

#include "tests/support/idle_home.h"

namespace dyno::client_table_test {

struct Rig {
  Client& add(uint64_t id) {
    auto client = std::make_unique<Client>(home, -1, "", "", false);
    client->id = id;
    return table.add(std::move(client));
  }

  IdleHome home;
  ClientTable table;
  Client& first = add(1);
  Client& second = add(2);
};

TEST_CASE_FIXTURE(Rig, "a closed client is not found, but stays valid until the turn ends") {
  table.retire(first);
  CHECK(table.find(1) == nullptr);
  CHECK(table.find(2) == &second);
  CHECK(first.id == 1);
  table.free_closed();
  CHECK(table.all().size() == 1);
}

TEST_CASE_FIXTURE(Rig, "a client whose command runs elsewhere is not touched") {
  std::vector<uint64_t> reached;
  second.detached = true;
  CHECK(table.has_detached());
  for (const uint64_t id : {1U, 2U, 3U}) {
    table.when_back(id, [&](Client& client) { reached.push_back(client.id); });
  }
  CHECK(reached == std::vector<uint64_t>{1});
  REQUIRE(second.deferred.size() == 1);
  second.deferred[0](second);
  CHECK(reached == std::vector<uint64_t>{1, 2});
}

TEST_CASE_FIXTURE(Rig, "only clients at rest are given away, and no more than the surplus") {
  CHECK(table.take_surplus(first) == nullptr);
  table.set_surplus(1);
  first.out.append("+OK\r\n");
  Client& listener = add(3);
  listener.subscribed = true;
  CHECK(table.resting() == std::vector{&second});
  CHECK(table.take_surplus(first) == nullptr);
  CHECK(table.take_surplus(second) != nullptr);
  CHECK(table.find(2) == nullptr);
  first.out.clear();
  CHECK(table.take_surplus(first) == nullptr);
}

}  // namespace dyno::client_table_test
