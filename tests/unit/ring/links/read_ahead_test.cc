// SPDX-License-Identifier: Apache-2.0
//
// Which values are requested for the messages behind one that waits for the disk.
#include "ring/links/read_ahead.h"

#include <doctest/doctest.h>

#include "tests/support/lane_parts.h"

namespace dyno::read_ahead_test {
namespace {

struct AskedStore : RegisterStore {
  AskedStore() : RegisterStore(1) {}
  void ask_ahead(std::string_view frame) override { asked += frame; }

  std::string asked;
};

struct Example {
  Example() { hold(MessageKind::kBatch, Batch{1, {{256, "first"}}}); }
  void hold(MessageKind kind, const auto& body) {
    held.push({}, {kind, 0, 0, LaneParts::body_of(body)}, /*tried=*/false);
  }

  AskedStore store;
  HeldMessages held;
  ReadAhead ahead{0, store, nullptr};
};

TEST_CASE_FIXTURE(Example, "the frames for this node are requested once, whatever brings them") {
  hold(MessageKind::kBatch, Batch{2, {{256, "a"}}});
  hold(MessageKind::kRelay, Relay{{{1, 1}, {0, 1}}, {{256, 0b01, "other"}, {256, 0b10, "b"}}});
  hold(MessageKind::kPullAnswer, PullAnswer{1, "c"});
  ahead.look_at(held);
  ahead.look_at(held);
  CHECK(store.asked == "abc");
}

TEST_CASE_FIXTURE(Example, "no more than a few hundred frames are requested ahead") {
  for (size_t i = 0; i < 2 * ReadAhead::kFrames; ++i)
    hold(MessageKind::kBatch, Batch{2, {{256, "a"}}});
  ahead.look_at(held);
  CHECK(store.asked.size() == ReadAhead::kFrames);
}

}  // namespace
}  // namespace dyno::read_ahead_test
