// SPDX-License-Identifier: Apache-2.0
#include "ring/repair/pull/pull_throttle.h"

#include <algorithm>

#include "protocol/check.h"
#include "protocol/peer_message.h"

namespace dyno {

size_t PullThrottle::step_bytes() const {
  const size_t most = budget_.flight_bytes();
  return budget_.is_paced() ? std::min(pace_.step_bytes(budget_.bytes_per_second()), most) : most;
}

// No answer can be held to less than kFlightBytesMin.
size_t PullThrottle::questions_max() const {
  return std::min(kPullsAtOnce * (budget_.flight_bytes() / PullLimits::kFlightBytesMin),
                  kSmallAtOnce);
}

PullThrottle::Step PullThrottle::begin_lists() {
  DYNO_CHECK(lists_at_once_ > 0);
  answered_bytes_ = answered_states_ = 0;
  return {.questions = lists_at_once_, .keys = budget_.listed_bytes() / sizeof(ListedKey)};
}

PullThrottle::Step PullThrottle::begin_pulls(bool continues_pieces) {
  DYNO_CHECK(pulls_at_once_ > 0);
  answered_bytes_ = answered_states_ = 0;
  // It may be the smaller room that has made pieces of the state.
  if (continues_pieces) pulls_at_once_ = std::min(pulls_at_once_, kPullsAtOnce);
  // Over a slow link, a question should not be larger than its answer may be.
  const size_t hashes = budget_.flight_bytes() / PullLimits::kPullsInFlight / sizeof(uint64_t);
  return {.questions = continues_pieces ? 1 : pulls_at_once_,
          .keys = budget_.is_paced() ? pace_.keys_in(step_bytes()) : SIZE_MAX,
          .keys_each = std::min(kPullKeys, hashes)};
}

size_t PullThrottle::room_bytes(size_t pulls) const {
  // A small step is no reason to send a state of some KiB in pieces.
  constexpr size_t kWholeBytes = size_t{128} << 10;
  const size_t share = budget_.flight_bytes() * kPullsAtOnce / std::max(pulls, kPullsAtOnce);
  return std::min(share, std::max(PullLimits::kPullsInFlight * step_bytes(), kWholeBytes));
}

void PullThrottle::adapt_lists() {
  // An entry of a list is short, but takes about as long as a small state.
  const size_t bytes = budget_.is_paced() ? step_bytes() / 2 : budget_.listed_bytes();
  size_t at_once = lists_at_once_;
  if (answered_bytes_ < bytes / 4) at_once *= 2;
  if (answered_bytes_ > bytes / 2) at_once /= 2;
  lists_at_once_ =
      std::max(std::min(at_once, questions_max()), budget_.is_paced() ? 1 : kListsAtOnce);
}

void PullThrottle::adapt_pulls(bool was_piece) {
  pace_.note_states(answered_states_, answered_bytes_);
  // After a short last piece, two large states would be begun at once, and one of them in vain.
  if (answered_bytes_ < budget_.flight_bytes() / 2 && !was_piece) {
    pulls_at_once_ = std::min(2 * pulls_at_once_, questions_max());
  } else if (answered_bytes_ > budget_.flight_bytes()) {
    pulls_at_once_ = std::max<size_t>(pulls_at_once_ / 2, 1);
  }
}

int64_t PullThrottle::end_step(Now now, int64_t asked_us, int64_t most_us) {
  budget_.note_step(answered_bytes_, now.mono_us - asked_us);
  const int64_t cost_us = std::min(
      static_cast<int64_t>(answered_bytes_) * 1'000'000 / budget_.bytes_per_second(), most_us);
  if (budget_.is_paced()) return pace_.note_step(asked_us, now.mono_us, cost_us);
  return now.mono_us + (cost_us > kMicrosPerMs ? cost_us : 0);
}

}  // namespace dyno
