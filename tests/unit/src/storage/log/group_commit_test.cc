// SPDX-License-Identifier: Apache-2.0
//
// How long a sync waits for the clients of the last one.
#include "src/storage/log/group_commit.h"

#include <doctest/doctest.h>

#include <vector>

namespace dyno::group_commit_test {
namespace {

struct Clients {
  // A sync takes 4 ms, and 24 appends are expected.
  Clients() {
    group.note_sync(8 * 4000);
    group.expect(24);
  }
  // Returns the times of the waits, in each of which so many more arrive.
  std::vector<int64_t> await(size_t arriving) {
    std::vector<int64_t> waits;
    size_t appends = 0;
    group.await(appends, [&](int64_t timeout_us) {
      CHECK(group.is_awaited(24));
      CHECK(!group.is_awaited(23));
      waits.push_back(timeout_us);
      appends += arriving;
      return GroupCommit::Waited{appends, !group.is_complete(appends)};
    });
    CHECK(!group.is_awaited(24));
    return waits;
  }

  GroupCommit group;
};

TEST_CASE_FIXTURE(Clients, "it waits longer only for a group that is arriving") {
  CHECK(await(24) == std::vector<int64_t>{1000});
  CHECK(await(12) == std::vector<int64_t>{1000, 2000});
  CHECK(await(7) == std::vector<int64_t>{1000});
}

TEST_CASE_FIXTURE(Clients, "it waits ever more rarely for a group that does not come") {
  std::vector<int> waiting;
  for (int i = 0; i < 15; ++i) {
    if (!await(0).empty()) waiting.push_back(i);
  }
  CHECK(waiting == std::vector{0, 2, 6, 14});
}

TEST_CASE_FIXTURE(Clients, "nobody is waited for on a fast disk") {
  for (int i = 0; i < 100; ++i) group.note_sync(100);
  CHECK(await(24).empty());
}

}  // namespace
}  // namespace dyno::group_commit_test
