// SPDX-License-Identifier: Apache-2.0
//
// Both ends of a stream, joined by a link that the tests break. Random histories are compared with
// what was appended: each frame arrives once and in order, or its slot is dirty.
#include <doctest/doctest.h>

#include <functional>
#include <numeric>
#include <random>
#include <set>

#include "ring/replication/stream_receiver.h"
#include "ring/replication/stream_sender.h"
#include "tests/support/finds.h"
#include "tests/support/model_hint_disk.h"
#include "tests/support/model_log_disk.h"

namespace dyno::stream_test {
namespace {

constexpr StreamLimits kSmall{2100, 300, 200};

SharedFrame frame(Stamp stamp, Token token, size_t size = 10) {
  return std::make_shared<const Frame>(Frame{stamp, {token}, std::string(size, 'x')});
}

// What the receiver of one memory saw.
struct Receiver {
  StreamReceiver stream;
  std::function<bool(Stamp)> refuses = [](Stamp) { return false; };
  std::vector<Stamp> applied;
  std::optional<StreamReceiver::Mark> mark;

  // Takes messages; false when one was refused.
  bool take(std::string_view bytes) {
    PeerDecoder decoder;
    PeerMessage message;
    while (decoder.next(&bytes, &message) == PeerDecoder::Result::kMessage) {
      if (message.kind == MessageKind::kReset) {
        Reset reset;
        if (!read_body(message.body, &reset) || !stream.reset(reset)) return false;
        continue;
      }
      Batch batch;
      if (message.kind != MessageKind::kBatch || !read_body(message.body, &batch)) return false;
      for (const auto& [number, item] : stream.receive(batch)) {
        if (refuses(item.stamp)) {
          stream.refuse(number, "never");
          break;
        }
        stream.applied(number);
        applied.push_back(item.stamp);
      }
      if (auto taken = stream.take_mark()) mark = taken;
    }
    return bytes.empty();
  }
};

TEST_CASE("a log that collapses again and again sends little to a peer that reads nothing") {
  StreamSender sender({.log_bytes_max = 100'000});
  Receiver paused;
  REQUIRE(sender.link_up(0));
  std::string out;
  Stamp stamp = 0;
  while (sender.collapses() < 100) {
    sender.append(frame(++stamp, 0, 20'000));
    (void)sender.fill(&out);
  }
  // One log and one frame, and for each collapse the dirty slots.
  CHECK(out.size() < 100'000 + 100 * 4000);
  REQUIRE(paused.take(std::exchange(out, {})));
  REQUIRE(sender.acknowledge(*paused.stream.take_ack()).valid);
  for (int i = 0; i < 10; ++i) sender.append(frame(++stamp, 0, 1000));
  CHECK((sender.fill(&out) && paused.take(out)));
  CHECK(paused.applied.back() == stamp);
}

TEST_CASE("marks go on while the queue never empties, and each comes behind its frames") {
  StreamSender sender({.window_bytes_max = 1});
  Receiver slow;
  REQUIRE(sender.link_up(0));
  for (Stamp stamp = 1; stamp <= 100; ++stamp) {
    sender.append(frame(stamp, 0));
    if (stamp < 5) continue;
    sender.set_mark(stamp, 0);
    std::string out;
    REQUIRE((sender.fill(&out) && slow.take(out)));
    REQUIRE(sender.acknowledge(*slow.stream.take_ack()).valid);
    REQUIRE(slow.applied.back() == stamp - 4);
    const Stamp watermark = slow.mark ? slow.mark->watermark : 0;
    REQUIRE(watermark <= slow.applied.back());
    REQUIRE(watermark + 10 > stamp);
  }
}

TEST_CASE("a peer's next process gets the frames that were never sent, and no others") {
  StreamSender sender({.log_bytes_max = 1 << 20});
  Receiver first;
  REQUIRE(sender.link_up(0));
  std::string out;
  sender.append(frame(1, 0));
  CHECK(
      (sender.fill(&out) && first.take(out) && sender.acknowledge(*first.stream.take_ack()).valid));
  sender.append(frame(2, 0));
  CHECK(sender.fill(&out));
  sender.link_down();
  for (Stamp stamp : {3, 4}) sender.append(frame(stamp, 0));
  sender.set_mark(4, 0);

  Receiver second;
  REQUIRE(sender.link_up(second.stream.next(), /*keeps_hints=*/true));
  out.clear();
  CHECK((sender.fill(&out, 1) && second.take(out)));
  CHECK(second.stream.awaits_hints());
  CHECK(second.stream.dirty().size() == kSlotCount);
  out.clear();
  CHECK((sender.fill(&out) && second.take(out)));
  CHECK(second.applied == std::vector<Stamp>{3, 4});
  CHECK(!second.stream.awaits_hints());
  CHECK(!second.mark);
  CHECK(sender.acknowledge(*second.stream.take_ack()).first == 3);
}

TEST_CASE(
    "a peer is told of hints although nothing was sent before, also if the first link breaks") {
  for (bool breaks : {false, true}) {
    StreamSender sender(kSmall);
    for (Stamp stamp : {1, 2}) sender.append(frame(stamp, 0));
    Receiver receiver;
    if (breaks) {
      REQUIRE(sender.link_up(0, /*keeps_hints=*/true));
      sender.link_down();
    }
    REQUIRE(sender.link_up(0, /*keeps_hints=*/!breaks));
    std::string out;
    CHECK((sender.fill(&out, 1) && receiver.take(out)));
    CHECK(receiver.stream.awaits_hints() == !breaks);
    // Else it would never clean the slots that keep the sender from sending marks.
    CHECK(receiver.stream.dirty().size() == kSlotCount);
  }
}

TEST_CASE("not even the first frame is sent to two processes: a mark may have covered it") {
  for (bool keeps_hints : {false, true}) {
    StreamSender sender(kSmall);
    REQUIRE(sender.link_up(0));
    sender.append(frame(1, 0));
    std::string out;
    CHECK(sender.fill(&out));
    sender.link_down();
    Receiver second;
    REQUIRE(sender.link_up(second.stream.next(), keeps_hints));
    out.clear();
    CHECK((sender.fill(&out) && second.take(out)));
    CHECK(second.applied.empty());
    CHECK(second.stream.dirty().size() == kSlotCount);
  }
}

TEST_CASE("one frame that is larger than the log may be is sent to a peer that is up") {
  StreamSender sender(kSmall);
  Receiver receiver;
  REQUIRE(sender.link_up(0));
  for (Stamp stamp : {1, 3}) {
    sender.append(frame(stamp, 0, 2 * kSmall.log_bytes_max));
    sender.append(frame(stamp + 1, 0));
    for (std::string out; sender.fill(&out); out.clear()) {
      CHECK((receiver.take(out) && sender.acknowledge(*receiver.stream.take_ack()).valid));
    }
  }
  CHECK(receiver.applied == std::vector<Stamp>{1, 2, 3, 4});
  for (Stamp stamp : {5, 6}) sender.append(frame(stamp, 0, 2 * kSmall.log_bytes_max));
  CHECK(sender.collapses() == 1);
}

TEST_CASE("acks wait for the log, and count for no quorum if its disk fails" *
          Finds{PlantedFault::kAcksBeforeSync} * Finds{PlantedFault::kUnloggedCounts}) {
  ModelLogDisk log;
  StreamSender sender(kSmall);
  Receiver receiver;
  receiver.refuses = [](Stamp stamp) { return stamp == 3; };
  REQUIRE(sender.link_up(0));
  for (Stamp stamp : {1, 2, 3}) {
    sender.append(frame(stamp, 0));
    std::string out;
    CHECK((sender.fill(&out) && receiver.take(out)));
    ++log.appended;
    CHECK(!receiver.stream.take_ack(&log));
  }
  log.synced = 1;
  StreamSender::Acknowledged acks = sender.acknowledge(receiver.stream.take_ack(&log).value());
  CHECK((acks.first == 1 && acks.through == 1));
  CHECK((!receiver.stream.take_ack(&log) && !receiver.stream.take_refusal()));
  log.fails = true;
  acks = sender.acknowledge(receiver.stream.take_ack(&log).value());
  CHECK((acks.valid && acks.first == 3 && acks.through == 2));
  CHECK((receiver.stream.take_ack(&log) && receiver.stream.take_refusal()));
}

TEST_CASE("a disk that no ack waits for counts for no quorum while it fails, and then again") {
  ModelLogDisk log;
  StreamSender sender(kSmall);
  Receiver receiver;
  REQUIRE(sender.link_up(0));
  sender.append(frame(1, 0));
  std::string out;
  CHECK((sender.fill(&out) && receiver.take(out)));
  log.fails = true;
  CHECK((sender.acknowledge(*receiver.stream.take_ack(&log)).valid && sender.is_unlogged()));
  CHECK(!receiver.stream.take_ack(&log));
  log.fails = false;
  const std::optional<Ack> ack = receiver.stream.take_ack(&log);
  REQUIRE(ack);
  CHECK((sender.acknowledge(*ack).valid && !sender.is_unlogged()));
  CHECK(!receiver.stream.take_ack(&log));
}

TEST_CASE("a peer that asks for frames that it has acknowledged is not sent the others for ever") {
  StreamSender sender(kSmall);
  Receiver receiver;
  REQUIRE(sender.link_up(0));
  sender.append(frame(1, 0));
  std::string lost;
  REQUIRE(sender.fill(&lost));
  REQUIRE(sender.acknowledge({.through = 1}).valid);
  sender.append(frame(2, 0));
  const auto exchange = [&] {
    std::string out;
    REQUIRE((sender.fill(&out) && receiver.take(out)));
    return sender.acknowledge(*receiver.stream.take_ack()).valid;
  };
  for (int rounds = 0; exchange(); ++rounds) REQUIRE(rounds < 1000);
  sender.link_down();
  REQUIRE(sender.link_up(receiver.stream.next()));
  sender.append(frame(3, 0));
  CHECK(exchange());
  CHECK(receiver.applied == std::vector<Stamp>{3});
  CHECK(receiver.stream.dirty().size() == kSlotCount);
}

TEST_CASE("frames arrive in order, once, and are acknowledged together") {
  StreamSender sender(kSmall);
  Receiver receiver;
  REQUIRE(sender.link_up(receiver.stream.next()));
  for (Stamp stamp = 1; stamp <= 3; ++stamp) CHECK(sender.append(frame(stamp, 0)) == stamp);
  sender.set_mark(3, 2);
  std::string out;
  CHECK(sender.fill(&out));
  CHECK(receiver.take(out));
  CHECK(receiver.take(out));
  CHECK(receiver.applied == std::vector<Stamp>{1, 2, 3});
  REQUIRE(receiver.mark);
  CHECK(receiver.mark->watermark == 3);
  CHECK(receiver.mark->published == 2);
  receiver.stream.note_unmerged(2);
  auto ack = receiver.stream.take_ack();
  REQUIRE(ack);
  auto result = sender.acknowledge(*ack);
  CHECK(result.valid);
  CHECK(result.first == 1);
  CHECK(result.through == 3);
  CHECK(result.unmerged == std::vector<uint64_t>{2});
  CHECK(sender.log_bytes() == 0);
  CHECK_FALSE(receiver.stream.take_ack());
  std::string rest;
  CHECK_FALSE(sender.fill(&rest));
}

TEST_CASE("what the peer has applied is known by stamp") {
  StreamSender sender(kSmall);
  CHECK(sender.applied(9) == 0);
  REQUIRE(sender.link_up(0));
  CHECK(sender.applied(9) == 9);
  // A long command hands over what it wrote when others have written later.
  for (Stamp stamp : {12, 10, 17}) sender.append(frame(stamp, 0));
  CHECK(sender.applied(20) == 11);
  std::string out;
  CHECK(sender.fill(&out));
  CHECK(sender.acknowledge({1, false, {}}).valid);
  CHECK(sender.applied(20) == 9);
  CHECK(sender.acknowledge({2, false, {}}).valid);
  CHECK(sender.applied(20) == 16);
  CHECK(sender.applied(15) == 15);
  CHECK(sender.acknowledge({3, false, {}}).valid);
  CHECK(sender.applied(20) == 20);
  sender.link_down();
  CHECK(sender.applied(20) == 0);
  // It has lost its memory.
  REQUIRE(sender.link_up(0));
  CHECK(sender.applied(20) == 0);
}

TEST_CASE("what is not acknowledged waits in the log and is sent again on the next link") {
  StreamSender sender(kSmall);
  Receiver receiver;
  sender.append(frame(1, 0));
  std::string lost;
  CHECK_FALSE(sender.fill(&lost));
  REQUIRE(sender.link_up(0));
  CHECK((sender.fill(&lost) && receiver.take(lost)));
  sender.append(frame(2, 0));
  CHECK(sender.fill(&lost));
  sender.link_down();
  sender.append(frame(3, 0));
  REQUIRE(sender.link_up(receiver.stream.next()));
  std::string out;
  CHECK(sender.fill(&out));
  CHECK(receiver.take(out));
  CHECK(receiver.applied == std::vector<Stamp>{1, 2, 3});
}

TEST_CASE("the window bounds what is on its way") {
  StreamSender sender(kSmall);
  REQUIRE(sender.link_up(0));
  for (Stamp stamp = 1; stamp <= 9; ++stamp) sender.append(frame(stamp, 0, 30));
  std::string out;
  CHECK(sender.fill(&out));
  CHECK(sender.describe().starts_with("acked 0 sent 4 last 9 "));
  CHECK_FALSE(sender.fill(&out));
  CHECK(sender.acknowledge({4, false, {}}).valid);
  CHECK(sender.fill(&out));
  CHECK(sender.describe().starts_with("acked 4 sent 8 last 9 "));
}

TEST_CASE("a log that grows past its bound becomes dirty slots, and marks wait for the pull" *
          Finds{PlantedFault::kMarksWhileDirty}) {
  StreamSender sender(kSmall);
  Receiver receiver;
  for (Stamp stamp = 1; stamp <= 15; ++stamp) {
    sender.append(frame(stamp, static_cast<Token>(stamp) << 18));
  }
  CHECK(sender.collapses() == 1);
  CHECK(sender.dirty().size() == 14);
  CHECK(sender.log_bytes() < kSmall.log_bytes_max);
  sender.set_mark(15, 15);
  REQUIRE(sender.link_up(receiver.stream.next()));
  std::string out;
  CHECK(sender.fill(&out));
  CHECK(receiver.take(out));
  // The peer knew nothing, so that every slot is dirty to it.
  CHECK(receiver.stream.dirty().size() == kSlotCount);
  CHECK_FALSE(receiver.mark);
  uint64_t epoch = receiver.stream.epoch();
  CHECK_FALSE(receiver.stream.cleaned(epoch + 1));
  CHECK(receiver.stream.cleaned(epoch));
  sender.clean(epoch - 1);
  CHECK_FALSE(sender.dirty().empty());
  sender.clean(epoch);
  CHECK(sender.dirty().empty());
  out.clear();
  CHECK(sender.fill(&out));
  CHECK(receiver.take(out));
  REQUIRE(receiver.mark);
  CHECK(receiver.mark->watermark == 15);
}

TEST_CASE("a peer that lost its memory is dirty in all slots, unless nothing was lost") {
  StreamSender sender(kSmall);
  {
    Receiver receiver;
    sender.append(frame(1, 0));
    REQUIRE(sender.link_up(0));
    std::string out;
    CHECK(sender.fill(&out));
    CHECK(receiver.take(out));
    CHECK(sender.acknowledge(*receiver.stream.take_ack()).valid);
  }
  sender.link_down();
  sender.append(frame(2, 0));
  Receiver receiver;
  REQUIRE(sender.link_up(receiver.stream.next()));
  std::string out;
  CHECK(sender.fill(&out));
  CHECK(receiver.take(out));
  CHECK(receiver.applied.empty());
  CHECK(receiver.stream.dirty().size() == kSlotCount);
  CHECK(receiver.stream.next() == 3);
}

TEST_CASE("each process of a peer hears of slots that were skipped before the first frame") {
  StreamSender sender(kSmall);
  const Token token = 7;
  sender.skip({&token, 1});
  sender.set_mark(5, 0);
  for (int process = 0; process < 2; ++process) {
    Receiver receiver;
    REQUIRE(sender.link_up(receiver.stream.next()));
    std::string out;
    REQUIRE((sender.fill(&out) && receiver.take(std::exchange(out, {}))));
    CHECK((receiver.stream.dirty().contains(slot_of(token)) && !receiver.mark));
    CHECK(receiver.stream.cleaned(receiver.stream.epoch()));
    sender.clean(receiver.stream.epoch());
    REQUIRE((sender.fill(&out) && receiver.take(out)));
    CHECK((receiver.mark && receiver.mark->watermark == 5));
    sender.link_down();
  }
}

TEST_CASE("a peer that nobody awaited gets nothing that was written before") {
  StreamSender sender(kSmall);
  Receiver receiver;
  sender.begin_anew();
  REQUIRE(sender.link_up(0));
  std::string out;
  CHECK_FALSE(sender.fill(&out));  // Nothing was written yet.
  sender.link_down();

  for (Stamp stamp = 1; stamp <= 3; ++stamp) sender.append(frame(stamp, 0));
  sender.begin_anew();
  sender.append(frame(4, 0));
  REQUIRE(sender.link_up(receiver.stream.next()));
  CHECK(sender.fill(&out));
  CHECK(receiver.take(out));
  CHECK(receiver.applied.empty());
  CHECK(receiver.stream.dirty().size() == kSlotCount);
  sender.append(frame(5, 0));
  out.clear();
  CHECK(sender.fill(&out));
  CHECK(receiver.take(out));
  CHECK(receiver.applied == std::vector<Stamp>{5});
}

TEST_CASE("what a peer cannot know is refused") {
  StreamSender sender(kSmall);
  sender.append(frame(1, 0));
  CHECK_FALSE(sender.link_up(3));
  REQUIRE(sender.link_up(1));
  CHECK_FALSE(sender.acknowledge({1, false, {}}).valid);
  Receiver receiver;
  std::string out;
  CHECK(sender.fill(&out));
  CHECK(receiver.take(out));
  CHECK_FALSE(receiver.stream.reset({0, 1, {}}));
  CHECK_FALSE(receiver.stream.reset({1, 1, {}}));
  CHECK_FALSE(receiver.stream.reset({9, 1, "short"}));
  Batch last{~uint64_t{0}, {{1, "x"}}, false, 0, 0};
  CHECK(receiver.stream.receive(last).empty());
  auto ack = receiver.stream.take_ack();
  REQUIRE(ack);
  CHECK(ack->through == 1);
  CHECK(ack->gap);
}

TEST_CASE("a frame that is refused is skipped, its slot is dirty, and the stream goes on") {
  StreamSender sender(kSmall);
  Receiver receiver;
  receiver.refuses = [](Stamp stamp) { return stamp == 2; };
  REQUIRE(sender.link_up(0));
  for (Stamp stamp = 1; stamp <= 3; ++stamp) sender.append(frame(stamp, Token{7} << 18));
  sender.set_mark(3, 3);
  std::string out;
  CHECK(sender.fill(&out));
  CHECK(receiver.take(out));
  CHECK(sender.acknowledge(*receiver.stream.take_ack()).through == 1);
  auto refusal = receiver.stream.take_refusal();
  REQUIRE(refusal);
  CHECK(refusal->number == 2);
  CHECK(refusal->reason == "never");
  CHECK_FALSE(receiver.stream.take_refusal());
  // What is still on its way is not asked for again.
  CHECK(receiver.take(out));
  CHECK_FALSE(receiver.stream.take_ack());
  auto skipped = sender.refused(refusal->number);
  CHECK(skipped.valid);
  CHECK(skipped.first == 3);
  CHECK(skipped.through == 2);
  CHECK(sender.applied(3) == 0);
  out.clear();
  CHECK(sender.fill(&out));
  CHECK(receiver.take(out));
  CHECK(receiver.applied == std::vector<Stamp>{1, 3});
  CHECK_FALSE(receiver.mark);
  CHECK(receiver.stream.dirty().size() == 1);
  CHECK(receiver.stream.dirty().contains(7));
  // Told once more, it means nothing; of what was not sent nobody can tell.
  CHECK(sender.refused(2).valid);
  CHECK_FALSE(sender.refused(4).valid);
  REQUIRE(receiver.stream.cleaned(receiver.stream.epoch()));
  sender.clean(receiver.stream.epoch());
  out.clear();
  CHECK(sender.fill(&out));
  CHECK(receiver.take(out));
  REQUIRE(receiver.mark);
  CHECK(receiver.mark->watermark == 3);
}

TEST_CASE("when all frames are refused the queue is skipped at once") {
  StreamSender sender({100'000, 300, 200});
  Receiver receiver;
  receiver.refuses = [](Stamp) { return true; };
  REQUIRE(sender.link_up(0));
  for (Stamp stamp = 1; stamp <= 500; ++stamp) sender.append(frame(stamp, 0));
  int turns = 0;
  for (std::string out; sender.fill(&out); out.clear()) {
    REQUIRE(++turns < 50);
    REQUIRE(receiver.take(out));
    if (auto ack = receiver.stream.take_ack()) REQUIRE(sender.acknowledge(*ack).valid);
    auto refusal = receiver.stream.take_refusal();
    if (refusal) REQUIRE(sender.refused(refusal->number).valid);
  }
  CHECK(sender.acked() == 500);
  CHECK(receiver.applied.empty());
  CHECK(receiver.stream.dirty().contains(0));
}

TEST_CASE("random histories lose nothing that is not dirty") {
  for (unsigned seed = 0; seed < 200; ++seed) {
    std::mt19937 random(seed);
    StreamSender sender(kSmall);
    Receiver receiver;
    Stamp stamp = 0;
    std::set<Stamp> pulled;  // What a memory got by pulling instead.
    bool up = false;
    auto refuses = [&](Stamp s) { return seed % 2 == 0 && s % 11 == 0; };
    receiver.refuses = refuses;
    for (int step = 0; step < 400; ++step) {
      switch (random() % 8) {
        case 0:
        case 1:
        case 2:
          ++stamp;
          sender.append(frame(stamp, static_cast<Token>(stamp % 64) << 18, random() % 60));
          sender.set_mark(stamp, 1);
          break;
        case 3:
          sender.link_down();
          up = sender.link_up(receiver.stream.next());
          receiver.stream.link_up();
          REQUIRE(up);
          break;
        case 4:
          if (random() % 3 == 0) {
            sender.link_down();
            up = false;
          }
          break;
        case 5:
          if (random() % 20 == 0) {
            sender.link_down();
            up = false;
            receiver = {};
            receiver.refuses = refuses;
            pulled.clear();
          }
          break;
        case 6:
          if (up && !receiver.stream.dirty().empty()) {
            for (Stamp s = 1; s <= stamp; ++s) {
              if (receiver.stream.dirty().contains(static_cast<SlotIndex>(s % 64))) {
                pulled.insert(s);
              }
            }
            uint64_t epoch = receiver.stream.epoch();
            if (receiver.stream.cleaned(epoch)) sender.clean(epoch);
          }
          break;
        default: {
          std::string out;
          if (!up || !sender.fill(&out)) break;
          REQUIRE(receiver.take(out));
          if (auto ack = receiver.stream.take_ack()) REQUIRE(sender.acknowledge(*ack).valid);
          // The link may break before that is said.
          if (random() % 4 == 0) break;
          if (auto refusal = receiver.stream.take_refusal()) {
            REQUIRE(sender.refused(refusal->number).valid);
          }
        }
      }
      if (receiver.mark) {
        std::set<Stamp> has(receiver.applied.begin(), receiver.applied.end());
        CHECK(has.size() == receiver.applied.size());
        has.insert(pulled.begin(), pulled.end());
        for (Stamp s = 1; s <= receiver.mark->watermark; ++s) {
          CAPTURE(seed);
          REQUIRE(has.contains(s));
        }
      }
    }
  }
}

TEST_CASE("frames that memory has no room for wait on disk" *
          Finds{PlantedFault::kShelfForgotten}) {
  ModelHintDisk disk;
  StreamLimits limits = kSmall;
  limits.shelf = {.disk_bytes_max = 5000, .segment_bytes = 100};
  StreamSender sender(limits, &disk);
  Receiver receiver;
  const auto append = [&](int count) {
    while (count-- > 0) {
      const uint64_t number = sender.last() + 1;
      CHECK(sender.append(frame(number, first_token_of(static_cast<SlotIndex>(number)))) == number);
    }
  };
  const auto send_all = [&] {
    for (std::string bytes; sender.load(), sender.fill(&bytes); bytes.clear()) {
      CHECK(sender.log_bytes() <= limits.log_bytes_max + limits.shelf.segment_bytes);
      REQUIRE(receiver.take(bytes));
      if (auto ack = receiver.stream.take_ack()) REQUIRE(sender.acknowledge(*ack).valid);
    }
  };
  append(100);
  sender.set_mark(100, 0);
  REQUIRE(sender.disk_bytes() > 3000);
  CHECK(!sender.link_up(100));
  REQUIRE(sender.link_up(0));

  SUBCASE("they arrive in order, and before their mark") {
    disk.next_read = [] { return HintDisk::Read::kNotYet; };
    send_all();
    CHECK(!receiver.mark);
    CHECK(sender.applied(100) < 100);
    append(5);
    disk.next_read = [] { return HintDisk::Read::kDone; };
    send_all();
    std::vector<Stamp> all(105);
    std::iota(all.begin(), all.end(), 1);
    CHECK(receiver.applied == all);
    CHECK(receiver.mark);
    CHECK(sender.collapses() == 0);
  }
  SUBCASE("their slots become dirty when the disk loses them") {
    disk.next_read = [] { return HintDisk::Read::kLost; };
    send_all();
    CHECK(receiver.applied.size() + sender.dirty().size() == 100);
    CHECK(!receiver.mark);
  }
  SUBCASE("or takes no more") {
    SUBCASE("because it fails") {
      disk.refuses = [] { return true; };
    }
    SUBCASE("because of the limit") {}
    while (sender.collapses() == 0 && sender.last() < 200) append(1);
    CHECK(sender.dirty().size() == sender.last());
  }
  CHECK(disk.segments.empty());
  CHECK(sender.disk_bytes() == 0);
}

}  // namespace
}  // namespace dyno::stream_test
