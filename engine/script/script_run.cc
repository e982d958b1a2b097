// SPDX-License-Identifier: Apache-2.0
#include "engine/script/script_run.h"

#include <algorithm>
#include <chrono>
#include <mutex>
#include <thread>
#include <vector>

namespace dyno {
namespace {

constexpr int64_t kLongMs = 1000;
// How long a script that has written may continue at shutdown.
constexpr int64_t kGraceMs = 5000;

struct Runs {
  std::mutex mutex;
  std::vector<ScriptRun*> all;  // Guarded by the mutex.
  std::atomic<int64_t> ending_since_ms{0};
};

Runs& runs() {
  static Runs every;
  return every;
}

int64_t monotonic_ms() {
  auto now = std::chrono::steady_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
}

}  // namespace

ScriptRun::ScriptRun() {
  std::lock_guard lock(runs().mutex);
  runs().all.push_back(this);
}

ScriptRun::~ScriptRun() {
  std::lock_guard lock(runs().mutex);
  std::erase(runs().all, this);
}

void ScriptRun::begin(int64_t ms_max) {
  ms_max_ = ms_max;
  state_.store(monotonic_ms() << kPhaseBits | kReading);
}

void ScriptRun::end() {
  is_long_.store(false, std::memory_order_relaxed);
  state_.store(kIdle);
}

int64_t ScriptRun::elapsed_ms() const {
  return monotonic_ms() - (state_.load(std::memory_order_relaxed) >> kPhaseBits);
}

bool ScriptRun::begin_writing() {
  int64_t state = state_.load(std::memory_order_relaxed);
  int64_t phase = state & ((1 << kPhaseBits) - 1);
  if (phase == kWriting) return true;
  return phase == kReading && state_.compare_exchange_strong(state, state - kReading + kWriting);
}

std::string_view ScriptRun::why_end() const {
  int64_t state = state_.load(std::memory_order_relaxed);
  int64_t phase = state & ((1 << kPhaseBits) - 1);
  if (phase == kKilled) return "ERR Script killed by user with SCRIPT KILL...";
  if (phase != kReading) return {};
  if (runs().ending_since_ms.load(std::memory_order_relaxed) != 0) {
    return "ERR Script ended, since the server shuts down.";
  }
  bool is_late = ms_max_ != 0 && monotonic_ms() - (state >> kPhaseBits) > ms_max_;
  return is_late ? "ERR Script ended, since it ran for longer than ring.timeout." : "";
}

void ScriptRun::set_call(std::string_view function, Args command) {
  const std::lock_guard lock(call_mutex_);
  function_ = function;
  command_ = command;
}

std::optional<ScriptRun::Call> ScriptRun::longest_call() {
  std::optional<Call> longest;
  const std::lock_guard lock(runs().mutex);
  for (ScriptRun* run : runs().all) {
    const std::lock_guard call_lock(run->call_mutex_);
    const int64_t state = run->state_.load();
    if (state == kIdle || run->command_.empty()) continue;
    const int64_t duration_ms = monotonic_ms() - (state >> kPhaseBits);
    if (duration_ms < kLongMs && !run->is_long_.load()) continue;
    if (longest && duration_ms < longest->duration_ms) continue;
    longest = Call{
        std::string(run->function_), {run->command_.begin(), run->command_.end()}, duration_ms};
  }
  return longest;
}

ScriptRun::Kill ScriptRun::kill_long_ones() {
  Kill result = Kill::kNothingRuns;
  int64_t now_ms = monotonic_ms();
  std::lock_guard lock(runs().mutex);
  for (ScriptRun* run : runs().all) {
    int64_t state = run->state_.load();
    int64_t phase = state & ((1 << kPhaseBits) - 1);
    const bool is_long = now_ms - (state >> kPhaseBits) >= kLongMs || run->is_long_.load();
    if (phase == kIdle || !is_long) continue;
    bool is_killed = phase == kKilled;
    if (phase == kReading) {
      is_killed = run->state_.compare_exchange_strong(state, state - kReading + kKilled);
    }
    result = std::max(result, is_killed ? Kill::kKilled : Kill::kHasWritten);
  }
  return result;
}

void ScriptRun::end_all() {
  int64_t never = 0;
  runs().ending_since_ms.compare_exchange_strong(never, monotonic_ms());
}

bool ScriptRun::await_writers() {
  // One that reads may yet begin to write, before it notices that it has to end.
  const auto is_any_running = [] {
    const std::lock_guard lock(runs().mutex);
    return std::ranges::any_of(runs().all, [](ScriptRun* run) { return run->state_ != kIdle; });
  };
  while (is_any_running()) {
    if (monotonic_ms() - runs().ending_since_ms > kGraceMs) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  return true;
}

}  // namespace dyno
