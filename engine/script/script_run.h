// SPDX-License-Identifier: Apache-2.0
//
// The state of a thread's running script, for ending it by SCRIPT KILL, by a time limit or at
// shutdown. Only scripts that have not written anything are ended, so that nobody sees half of
// their effects.
//
// Each thread has one object, and begins and ends its runs there. Any thread may call the static
// functions.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/execution/session.h"

namespace dyno {

class ScriptRun {
 public:
  ScriptRun();
  ~ScriptRun();
  ScriptRun(const ScriptRun&) = delete;
  ScriptRun& operator=(const ScriptRun&) = delete;

  // `ms_max`: how long the script may run before it writes; 0: forever.
  void begin(int64_t ms_max);
  void end();
  // Called when the script is about to write. Returns false if it must end instead.
  [[nodiscard]] bool begin_writing();
  // The error with which the script must end now; empty if it may continue.
  [[nodiscard]] std::string_view why_end() const;

  [[nodiscard]] int64_t elapsed_ms() const;
  // Clients are told that it is busy, so it counts as long however short it has run.
  void count_as_long() { is_long_.store(true); }

  // Shows an FCALL to longest_call(). The views must stay valid until empty ones replace them.
  void set_call(std::string_view function, Args command);
  struct Call {
    std::string function;
    std::vector<std::string> command;
    int64_t duration_ms = 0;
  };
  // Of the functions that have run for long: over a second, or see count_as_long().
  [[nodiscard]] static std::optional<Call> longest_call();

  enum class Kill : uint8_t { kNothingRuns, kHasWritten, kKilled };
  // Ends the scripts that have run for long.
  [[nodiscard]] static Kill kill_long_ones();
  // Ends all present and future scripts that have not written.
  static void end_all();
  // Waits for the others, until a few seconds after the first end_all(). False: one still runs.
  [[nodiscard]] static bool await_writers();

 private:
  enum Phase : int64_t { kIdle, kReading, kWriting, kKilled };
  static constexpr int kPhaseBits = 2;

  // The phase in the low bits and the start of the run in milliseconds above. They share a word so
  // that kill_long_ones() cannot end a later run than the one that it has checked.
  std::atomic<int64_t> state_{kIdle};
  std::atomic<bool> is_long_{false};
  int64_t ms_max_ = 0;
  std::mutex call_mutex_;
  std::string_view function_;  // Guarded by call_mutex_, as is command_.
  Args command_;
};

}  // namespace dyno
