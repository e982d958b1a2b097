// SPDX-License-Identifier: Apache-2.0
//
// Which nodes get the messages that may be lost, and where those of others go.
#include "ring/links/lane_news.h"

#include <doctest/doctest.h>

#include "tests/support/lane_parts.h"

namespace dyno::lane_news_test {
namespace {

constexpr size_t kMuch = size_t{1} << 30;

struct Example : LaneParts {
  Example() {
    for (const NodeIndex node : {1, 2}) {
      links.dialed(now, node);
      links.welcomed(node, {1, 0}, 1);
    }
    outbox.clear();
  }

  LinkEvents events;
  OwnLinks links{context, handshake, events};
  LaneNews news{context, links, store};
};

TEST_CASE_FIXTURE(Example, "a node for which much waits is left out") {
  std::string message;
  Published published{false, "channel", "text"};
  write_message(MessageKind::kPublished, 0, published, &message, kSkip);
  CHECK(news.offer(1, message, 0));
  CHECK(!news.offer(2, "bytes", kMuch));
  CHECK(outbox.to_nodes[2].empty());
  const Message sent = take_one(outbox.to_nodes[1], MessageKind::kPublished);
  CHECK(news.handle(1, {sent.kind, 0, 0, sent.body}) == Handled::kDone);
  CHECK(outbox.publications.at(0).message == "text");
}

TEST_CASE_FIXTURE(Example, "another datacenter hears of only some reads") {
  const KeyRead read{.name = {.key = "k"}};
  for (int i = 0; i < 16; ++i) news.tell_reads({&read, 1}, [](NodeIndex) { return size_t{0}; });
  CHECK(take(outbox.to_nodes[1]).size() == 16);
  CHECK(take(outbox.to_nodes[2]).size() == 2);
}

TEST_CASE_FIXTURE(Example, "broken news are reported, and other messages are left alone") {
  CHECK(news.handle(1, {MessageKind::kPublished, 0, 0, "\xff"}) == Handled::kBroken);
  CHECK(!news.handle(1, {MessageKind::kBatch, 0, 0, ""}));
}

}  // namespace
}  // namespace dyno::lane_news_test
