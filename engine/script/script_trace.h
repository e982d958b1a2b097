// SPDX-License-Identifier: Apache-2.0
//
// Lets a script that has begun at one owner go on at another node, when it comes to a key that it
// has not declared. The first node records its calls. The other runs it from the start, with the
// same random numbers, and answers those calls from the record.
//
//   trace := random:u64 call*
//   call  := hash:u64 database:u32 size:u64 reply      of its words; that which it leaves selected
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "engine/execution/session.h"

namespace dyno {

class ScriptTrace {
 public:
  struct Call {
    int db = 0;
    std::string_view reply;
  };

  // To be recorded. `on_leave` is called while the script still has its slots, if it has had
  // effects.
  explicit ScriptTrace(std::function<void()> on_leave) : on_leave_(std::move(on_leave)) {}
  // To be replayed.
  explicit ScriptTrace(std::string bytes) : bytes_(std::move(bytes)) {}

  [[nodiscard]] bool is_recording() const { return on_leave_ != nullptr; }

  void begin(uint64_t random);
  void add(Args args, Call call);
  // The script is aborted at its next call.
  void leave(bool has_effects);
  [[nodiscard]] bool has_left() const { return has_left_; }
  // Empty if it has had no effects, and so may simply run again.
  [[nodiscard]] std::string take() { return std::move(bytes_); }

  // The state of the random numbers at the start.
  [[nodiscard]] uint64_t begin_replay();
  // Calls are left. If the script has ended, it has gone another way than at first.
  [[nodiscard]] bool has_more() const { return read_ < bytes_.size(); }
  // Nothing if the script has made another call. REQUIRES: has_more().
  [[nodiscard]] std::optional<Call> replay(Args args);

 private:
  std::function<void()> on_leave_;
  std::string bytes_;
  size_t read_ = 0;
  bool has_left_ = false;
};

}  // namespace dyno
