// SPDX-License-Identifier: Apache-2.0
//
// Frames of several commands are joined only where that changes nothing but their number.
#include "ring/replication/joined_frames.h"

#include <doctest/doctest.h>

namespace dyno::joined_frames_test {
namespace {

TEST_CASE("frames for the same owners are joined, in their order") {
  JoinedFrames written;
  written.add(1, 10, 100, "a");
  written.add(2, 20, 101, "b");
  written.add(1, 11, 102, "c");
  std::vector<Frame> frames = written.take();
  REQUIRE(frames.size() == 2);
  CHECK(frames[0].bytes == "ac");
  CHECK(frames[0].tokens == std::vector<Token>{10, 11});
  CHECK(frames[0].stamp == 100);
  CHECK(frames[0].owner_set == 1);
  CHECK(frames[1].bytes == "b");
  CHECK(written.empty());
}

TEST_CASE("frames with several owners, for every node, or to be kept apart are not joined") {
  JoinedFrames written;
  written.add(0, 10, 100, "a");
  written.add(0, 10, 101, "b");
  written.add_everywhere(102, "flush");
  written.add(1, 10, 103, "c");
  written.add_everywhere(104, "flush");
  CHECK(written.take().size() == 5);
}

TEST_CASE("no frame is joined to one that comes before a frame for every node") {
  JoinedFrames frames;
  frames.add(1, 10, 1, "a");
  frames.add_everywhere(2, "flush");
  frames.add(1, 10, 3, "b");
  CHECK(frames.take().back().bytes == "b");
}

TEST_CASE("joined frames are small") {
  JoinedFrames written;
  for (Token token = 0; token < 2 * JoinedFrames::kJoinedMax; ++token) {
    written.add(1, token, 100 + token, "x");
  }
  CHECK(written.take().size() == 2);
  const std::string large(JoinedFrames::kJoinedBytesMax - 1, 'x');
  written.add(1, 1, 100, large);
  written.add(1, 2, 101, "y");
  written.add(1, 3, 102, "z");
  std::vector<Frame> frames = written.take();
  REQUIRE(frames.size() == 2);
  CHECK(frames[0].bytes == large + "y");
  CHECK(frames[1].bytes == "z");
}

}  // namespace
}  // namespace dyno::joined_frames_test
