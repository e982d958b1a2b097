// SPDX-License-Identifier: Apache-2.0
#include "ring/replication/wan_budget.h"

#include <algorithm>

namespace dyno {
namespace {

constexpr int64_t kSecondUs = 1'000'000;

}  // namespace

void WanBudget::refill(Now now) {
  if (rate_ == 0) return;
  if (filled_us_ == std::numeric_limits<int64_t>::min()) filled_us_ = now.mono_us;
  // Counts at most one second, however long ago the last call was.
  int64_t passed_us = std::clamp<int64_t>(now.mono_us - filled_us_, 0, kSecondUs);
  int64_t gained =
      static_cast<int64_t>(static_cast<double>(rate_) * static_cast<double>(passed_us) / kSecondUs);
  // Time that is not worth a whole byte is kept for the next call.
  if (gained == 0 && passed_us < kSecondUs) return;
  filled_us_ = now.mono_us;
  room_ = std::min(room_ + gained, burst());
  taking_ = std::min(taking_ + gained / 2, rate_);
  if (room_ >= half_burst()) is_drained_ = false;
}

void WanBudget::spend(size_t bytes) {
  if (rate_ == 0) return;
  room_ -= static_cast<int64_t>(bytes);
  if (room_ <= 0) is_drained_ = true;
}

void WanBudget::take(size_t bytes) {
  int64_t taken = std::min(static_cast<int64_t>(bytes), taking_);
  taking_ -= taken;
  spend(static_cast<size_t>(taken));
}

int64_t WanBudget::next_us() const {
  if (!is_drained_) return kNever;
  double missing_us =
      static_cast<double>(half_burst() - room_) * kSecondUs / static_cast<double>(rate_);
  return std::max(filled_us_, int64_t{0}) + static_cast<int64_t>(missing_us) + 1;
}

}  // namespace dyno
