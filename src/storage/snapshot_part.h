// SPDX-License-Identifier: Apache-2.0
//
// This node's part of a ring's snapshot. The node that has got the command asks for one step after
// another (src/routing/transactions/ring_snapshot.h), and the thread that makes the copy waits for
// that (snapshots.h). If nobody asks any more, the thread gives up. Thread-safe.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

namespace dyno {

// Empty if the name is that of a plain folder, which cannot lead out of snapshots/.
[[nodiscard]] inline std::string refusal_of_snapshot_name(std::string_view name) {
  constexpr size_t kNameMax = 64;
  const auto is_plain = [](char ch) {
    return (ch >= 'a' && ch <= 'z') || (ch >= 'A' && ch <= 'Z') || (ch >= '0' && ch <= '9') ||
           ch == '-' || ch == '_' || ch == '.';
  };
  const bool is_name = !name.empty() && name.size() <= kNameMax && name.front() != '.' &&
                       std::ranges::all_of(name, is_plain);
  return is_name ? ""
                 : "ERR a snapshot's name has 1 to 64 letters, digits and any of - _ . but begins "
                   "with no dot";
}

class SnapshotPart {
 public:
  enum class Step : uint8_t {
    kBegin,
    kPrepare,  // All that can be done before the instant.
    kFreeze,   // The copy has all earlier writes, and gets no later one.
    kVerify,   // It is complete, under a hidden name.
    kKeep,     // It has its name.
  };
  // In RING SNAPSHOT-PART, by step.
  static constexpr std::array<std::string_view, 5> kVerbs = {"BEGIN", "PREPARE", "FREEZE", "VERIFY",
                                                             "KEEP"};
  static constexpr std::string_view kDropVerb = "DROP";
  // Without a call of ask().
  static constexpr std::chrono::milliseconds kPatience{10'000};

  struct Order {
    std::string id;
    std::string name;
    std::string manifest;  // Tells operators which parts belong together.
    // Is called when the copy is made. Returns why it is of no use.
    std::function<std::string()> objection;
  };
  struct Progress {
    Step done = Step::kBegin;
    bool has_ended = false;
    std::string failure;
  };

  explicit SnapshotPart(Order order) : order_(std::move(order)) {}

  [[nodiscard]] const Order& order() const { return order_; }

  // Lets the thread go on through that step.
  Progress ask(Step step);
  // Lets it fail in the place of any further step.
  Progress cancel(std::string_view why);

  // For the thread. It has done the steps before this one. Returns why it must not go on.
  [[nodiscard]] std::string await(Step step);
  void note_done(Step step);
  void end(std::string failure);

 private:
  using Clock = std::chrono::steady_clock;

  const Order order_;
  std::mutex mutex_;  // Guards the rest.
  std::condition_variable wake_;
  Step asked_ = Step::kPrepare;
  Clock::time_point asked_at_ = Clock::now();
  std::string cancelled_;
  Progress progress_;
};

}  // namespace dyno
