// SPDX-License-Identifier: Apache-2.0
#include "src/network/loop_drivers.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/script/script_run.h"
#include "src/clients/long_commands.h"
#include "src/network/client_placement.h"
#include "src/network/network_thread.h"
#include "src/os/named_thread.h"
#include "src/peers/links/busy_signal.h"

namespace dyno {
namespace {

// A command that is seen running in two looks in a row is long.
constexpr auto kWatchPeriod = std::chrono::milliseconds(2);
// If no command has run for a while, looks are less frequent, to save their cost.
constexpr auto kQuietPeriod = std::chrono::milliseconds(20);
constexpr int kQuietLooks = 50;
// After so many looks, clients that were held back try again.
constexpr int kTryAgainLooks = 10;

}  // namespace

LoopDrivers::LoopDrivers(std::span<const std::unique_ptr<NetworkThread>> loops,
                         ClientPlacement& placement)
    : loops_(loops), placement_(placement) {}

LoopDrivers::~LoopDrivers() {
  join();
}

void LoopDrivers::start() {
  for (const auto& loop : loops_) hand_out({loop.get(), 0});
  watch_ = start_thread("watch", [this] { watch(); });
}

void LoopDrivers::join() {
  {
    std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_all();
  if (watch_.joinable()) watch_.join();
  for (std::thread& thread : threads_) thread.join();
  threads_.clear();
}

bool LoopDrivers::add_thread() {
  if (threads_.size() >= threads_max()) return false;
  const auto run = [this] { drive(); };
  // Each loop needs one; spares only spare other clients a wait.
  std::thread thread =
      threads_.size() < loops_.size() ? start_thread("network", run) : try_thread("network", run);
  if (!thread.joinable()) return false;
  threads_.push_back(std::move(thread));
  return true;
}

void LoopDrivers::hand_out(Drive drive) {
  std::lock_guard lock(mutex_);
  if (idle_ <= waiting_.size() && !add_thread()) {
    // Commands were not held back although a script has what they need: it took it a moment too
    // late for them. Or the system has no more threads. None is left to serve a SCRIPT KILL.
    (void)ScriptRun::kill_long_ones();
    return;
  }
  waiting_.push_back(drive);
  wake_.notify_all();
}

void LoopDrivers::drive() {
  std::unique_lock lock(mutex_);
  for (;;) {
    ++idle_;
    wake_.wait(lock, [this] { return stopping_ || !waiting_.empty(); });
    --idle_;
    if (waiting_.empty()) return;
    Drive next = waiting_.front();
    waiting_.pop_front();
    lock.unlock();
    next.loop->drive(next.turn);
    lock.lock();
  }
}

void LoopDrivers::watch() {
  std::vector<uint64_t> seen(loops_.size());
  int quiet_looks = 0;
  std::unique_lock lock(mutex_);
  while (!stopping_) {
    auto period = quiet_looks > kQuietLooks ? kQuietPeriod : kWatchPeriod;
    wake_.wait_for(lock, period, [this] { return stopping_; });
    lock.unlock();
    placement_.measure();
    ++quiet_looks;
    for (size_t i = 0; i < loops_.size(); ++i) {
      uint64_t turn = loops_[i]->turn();
      bool running = turn % 2 == 1;
      if (running && turn == seen[i]) {
        hand_out({loops_[i].get(), turn});
        turn = 0;  // Hand it out only once.
      }
      if (running || turn != seen[i]) quiet_looks = 0;
      seen[i] = turn;
    }
    const size_t long_commands = count_long_commands();
    LongCommands::set_exist(long_commands != 0);
    look_at_crowd(long_commands >= kSparesMax);
    if (BusySignal* signal = loops_.front()->busy_signal()) {
      signal->look(monotonic_us(), long_commands != 0);
    }
    lock.lock();
  }
}

size_t LoopDrivers::count_long_commands() {
  const std::lock_guard lock(mutex_);
  return std::max(threads_.size() - idle_, loops_.size()) - loops_.size();
}

void LoopDrivers::look_at_crowd(bool are_crowded) {
  if (!LongCommands::set_crowded(are_crowded)) return;
  if (are_crowded && ++crowded_looks_ % kTryAgainLooks != 0) return;
  for (const auto& loop : loops_) loop->resume_paused();
}

}  // namespace dyno
