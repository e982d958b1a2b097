// SPDX-License-Identifier: Apache-2.0
//
// When a node that sends no heartbeats says that it is busy, and when it hangs.
#include "src/peers/links/busy_signal.h"

#include <doctest/doctest.h>

#include <future>
#include <thread>

namespace dyno::busy_signal_test {
namespace {

constexpr int64_t kPeriodUs = BusySignal::kPeriodUs;

struct Watched final : BusySignal::Link {
  Watched() { signal.set_links({this}); }
  void interject(std::string_view /*bytes*/) override { ++sent; }
  bool is_sent_after(int64_t pause_us, bool has_long_command = false) {
    const int before = sent;
    signal.look(now_us += pause_us, has_long_command);
    return sent != before;
  }

  BusySignal signal;
  int64_t now_us = 1'000'000;
  int sent = 0;
};

TEST_CASE("a thread that works is busy once in each period, but not for ever") {
  Watched node;
  CHECK(!node.is_sent_after(kPeriodUs));
  node.signal.note_turn(node.now_us);
  CHECK(!node.is_sent_after(kPeriodUs / 2));
  CHECK(node.is_sent_after(kPeriodUs));
  CHECK(!node.is_sent_after(kPeriodUs / 2));
  CHECK(node.is_sent_after(kPeriodUs / 2));
  CHECK(!node.is_sent_after(BusySignal::kBusyUsMax));
  node.signal.note_turn(node.now_us);
  node.signal.forget(node);
  CHECK(!node.is_sent_after(2 * kPeriodUs));
}

TEST_CASE("a thread that sleeps hangs, unless it may be waiting for a long command") {
  Watched node;
  std::promise<void> turned;
  std::promise<void> woken;
  std::thread lane([&, began_us = node.now_us] {
    node.signal.note_turn(began_us);
    turned.set_value();
    woken.get_future().wait();
  });
  turned.get_future().wait();
  // It may not have fallen asleep yet.
  while (node.is_sent_after(kPeriodUs)) std::this_thread::sleep_for(std::chrono::milliseconds(10));
  CHECK(node.now_us < BusySignal::kBusyUsMax);
  CHECK(node.is_sent_after(kPeriodUs, /*has_long_command=*/true));
  woken.set_value();
  lane.join();
}

}  // namespace
}  // namespace dyno::busy_signal_test
