// SPDX-License-Identifier: Apache-2.0
//
// Which links' requests wait for earlier replies.
#include "src/peers/serving/reply_windows.h"

#include <doctest/doctest.h>

#include <map>

namespace dyno::reply_windows_test {
namespace {

struct Links {
  std::map<LinkId, std::optional<size_t>> unsent = {{1, 0}, {2, 0}};
  ReplyWindows windows{[this](LinkId link) { return unsent.at(link); }};
};

TEST_CASE_FIXTURE(Links, "the replies of a turn and those that are unsent count together") {
  unsent[1] = ReplyWindows::kBytesMax - 1;
  windows.note_reply(1, 1);
  CHECK(windows.admit(1));
  windows.note_reply(1, 1);
  CHECK(!windows.admit(1));
  CHECK(windows.admit(2));
  CHECK(!windows.may_reopen());
  windows.end_turn();
  CHECK(windows.may_reopen());
}

TEST_CASE_FIXTURE(Links, "a later run does not overtake those that wait") {
  unsent[1] = ReplyWindows::kBytesMax + 1;
  CHECK(!windows.admit(1));
  unsent[1] = 0;
  CHECK(!windows.admit(1));
  windows.reopen();
  CHECK(windows.admit(1));
  CHECK(!windows.may_reopen());
}

TEST_CASE_FIXTURE(Links, "the runs of a closed link do not wait") {
  windows.note_reply(1, ReplyWindows::kBytesMax + 1);
  CHECK(!windows.admit(1));
  unsent[1].reset();
  CHECK(windows.may_reopen());
  windows.reopen();
  CHECK(windows.admit(1));
}

}  // namespace
}  // namespace dyno::reply_windows_test
