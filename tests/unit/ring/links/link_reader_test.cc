// SPDX-License-Identifier: Apache-2.0
//
// In which order the messages of a link are handled while one of them waits.
#include "ring/links/link_reader.h"

#include <doctest/doctest.h>

#include <vector>

namespace dyno::link_reader_test {
namespace {

using Stop = LinkReader::Stop;

std::string message_of(MessageKind kind, uint64_t id) {
  std::string bytes;
  Clean body;
  write_message(kind, id, body, &bytes);
  return bytes;
}

struct Example {
  Example() { reader.open(); }
  // The message with the id 1 has this fate, and the others are done.
  LinkReader::Result read(std::string_view bytes, Delivery first) {
    handled.clear();
    now.mono_us += 10;
    return reader.read(
        now, bytes, [this](const PeerMessage&) { ++arrived; },
        [&](const PeerMessage& message, LinkReader::Attempt given) {
          handled.push_back(message.id);
          if (message.id != 1) return Delivery::kDone;
          attempt = given;
          return first;
        });
  }

  LinkReader reader;
  Now now;
  std::vector<uint64_t> handled;
  int arrived = 0;
  LinkReader::Attempt attempt;
  const std::string three = message_of(MessageKind::kBatch, 1) +
                            message_of(MessageKind::kBatch, 2) +
                            message_of(MessageKind::kHeartbeat, 3);
};

TEST_CASE_FIXTURE(Example, "a held message keeps writes behind it, and lets heartbeats pass") {
  const LinkReader::Result first = read(three, Delivery::kAwaitsDisk);
  CHECK((first.taken == three.size() && first.awaits_disk && first.newly_held == 1));
  CHECK(handled == std::vector<uint64_t>{1, 3});
  CHECK(!attempt.is_repeated);
  CHECK(read("", Delivery::kAwaitsDisk).newly_held == 0);
  CHECK(!read("", Delivery::kDone).awaits_disk);
  CHECK(handled == std::vector<uint64_t>{1, 2});
  CHECK((attempt.is_repeated && attempt.waited_us == 20));
  CHECK((arrived == 3 && reader.held().empty()));
}

TEST_CASE_FIXTURE(Example, "a held question of repair keeps only further questions behind it") {
  (void)read(message_of(MessageKind::kRanges, 1) + message_of(MessageKind::kBatch, 2) +
                 message_of(MessageKind::kPull, 3) + message_of(MessageKind::kForward, 4),
             Delivery::kAwaitsDisk);
  CHECK(handled == std::vector<uint64_t>{1, 2, 4});
  (void)read("", Delivery::kDone);
  CHECK(handled == std::vector<uint64_t>{1, 3});
}

TEST_CASE_FIXTURE(Example, "waiting for the next turn is no wait for the disk") {
  const LinkReader::Result result = read(three, Delivery::kAwaitsTurn);
  CHECK((!result.awaits_disk && result.newly_held == 0 && !reader.held().empty()));
}

TEST_CASE_FIXTURE(Example, "nothing is handled after the end of the link") {
  SUBCASE("by a message") {
    const LinkReader::Result result = read(three, Delivery::kEndsLink);
    CHECK((result.stop == Stop::kEnded && result.taken == three.size()));
    CHECK(handled == std::vector<uint64_t>{1});
  }
  SUBCASE("by bytes that are none") {
    CHECK(read(std::string(64, '\xff') + three, Delivery::kDone).stop == Stop::kBroken);
    CHECK((handled.empty() && !reader.error().empty()));
  }
}

}  // namespace
}  // namespace dyno::link_reader_test
