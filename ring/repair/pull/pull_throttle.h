// SPDX-License-Identifier: Apache-2.0
//
// Sizes and times the steps of one pull within the peer's budget. The number of questions in a step
// grows while their answers are small. A move that has a rate takes many small steps (pull_pace.h).
#pragma once

#include <cstddef>
#include <cstdint>

#include "ring/core/machine.h"
#include "ring/repair/pull/pull_budget.h"
#include "ring/repair/pull/pull_pace.h"

namespace dyno {

class PullThrottle {
 public:
  static constexpr size_t kListsAtOnce = 32;
  static constexpr size_t kPullsAtOnce = 16;   // More of them share the room of that many.
  static constexpr size_t kSmallAtOnce = 256;  // Lists or pulls, while their answers are small.
  static constexpr size_t kPullKeys = 4096;

  // The most that a step may ask.
  struct Step {
    size_t questions = 0;
    size_t keys = 0;              // In all of them.
    size_t keys_each = SIZE_MAX;  // In one.
  };

  explicit PullThrottle(PullBudget& budget) : budget_(budget), pace_(budget.round_trip_us()) {}

  [[nodiscard]] Step begin_lists();
  // `continues_pieces`: the step asks for the next piece of a state, and for nothing else.
  [[nodiscard]] Step begin_pulls(bool continues_pieces);
  // The most bytes of each answer, if so many pulls are asked at once.
  [[nodiscard]] size_t room_bytes(size_t pulls) const;

  void note_answer(size_t bytes, size_t states) {
    answered_bytes_ += bytes;
    answered_states_ += states;
  }
  // When all answers of a step have come, these size the next of its kind.
  void adapt_lists();
  void adapt_pulls(bool was_piece);
  // Returns when the rate allows the next step, which this one delays by `most_us` at most.
  [[nodiscard]] int64_t end_step(Now now, int64_t asked_us, int64_t most_us);

 private:
  // What the answers of the next step should bring.
  [[nodiscard]] size_t step_bytes() const;
  [[nodiscard]] size_t questions_max() const;

  PullBudget& budget_;
  PullPace pace_;
  size_t lists_at_once_ = kListsAtOnce;
  size_t pulls_at_once_ = 1;
  size_t answered_bytes_ = 0;  // In this step.
  size_t answered_states_ = 0;
};

}  // namespace dyno
