// SPDX-License-Identifier: Apache-2.0
//
// The node's clock as one thread sees it, with that thread's watermark.
#pragma once

#include <algorithm>
#include <cstddef>
#include <set>

#include "protocol/check.h"
#include "ring/core/store_clock.h"
#include "src/peers/store/store_context.h"

namespace dyno {

class LaneClock final : public StoreClock {
 public:
  explicit LaneClock(const StoreContext& context)
      : replica_(context.replica()), context_(context) {}

  [[nodiscard]] Stamp clock() override { return replica_.clock().last(); }
  [[nodiscard]] bool observe(Stamp stamp) override {
    return stamp == 0 || replica_.clock().observe(stamp, context_.unix_ms());
  }
  [[nodiscard]] Stamp watermark() override {
    clock_seen_ = replica_.clock().last();
    const Stamp least = holds_.empty() ? clock_seen_ : *holds_.begin();
    return watermark_limit_ == 0 ? least : std::min(least, watermark_limit_);
  }

  // While a long command of this lane runs on a thread that has left the loop, the ring does not
  // get its writes: the watermark stays below them. The command must have begun after the last
  // call of watermark(). Returns what release_watermark() needs.
  [[nodiscard]] Stamp hold_watermark() { return *holds_.insert(clock_seen_); }
  void release_watermark(Stamp hold) {
    const auto found = holds_.find(hold);
    DYNO_CHECK(found != holds_.end());
    holds_.erase(found);
  }
  [[nodiscard]] bool runs_command_from(Stamp stamp) const override {
    return !holds_.empty() && *holds_.begin() <= stamp;
  }
  [[nodiscard]] size_t hold_count() const { return holds_.size(); }
  // The ring does not have all writes above this stamp yet; 0: it has all.
  void limit_watermark(Stamp stamp) { watermark_limit_ = stamp; }

 private:
  Replica& replica_;
  const StoreContext& context_;
  std::multiset<Stamp> holds_;
  Stamp clock_seen_ = 0;  // By the last watermark().
  Stamp watermark_limit_ = 0;
};

}  // namespace dyno
