// SPDX-License-Identifier: Apache-2.0
#include "src/storage/snapshot_part.h"

#include <algorithm>

namespace dyno {

SnapshotPart::Progress SnapshotPart::ask(Step step) {
  const std::lock_guard lock(mutex_);
  asked_ = std::max(asked_, step);
  asked_at_ = Clock::now();
  wake_.notify_one();
  return progress_;
}

SnapshotPart::Progress SnapshotPart::cancel(std::string_view why) {
  const std::lock_guard lock(mutex_);
  cancelled_ = why;
  wake_.notify_one();
  return progress_;
}

std::string SnapshotPart::await(Step step) {
  std::unique_lock lock(mutex_);
  progress_.done = static_cast<Step>(static_cast<uint8_t>(step) - 1);
  while (cancelled_.empty() && asked_ < step) {
    const Clock::time_point end = asked_at_ + kPatience;
    if (Clock::now() >= end) return "the node that has asked for it is silent";
    wake_.wait_until(lock, end);
  }
  return cancelled_;
}

void SnapshotPart::note_done(Step step) {
  const std::lock_guard lock(mutex_);
  progress_.done = step;
}

void SnapshotPart::end(std::string failure) {
  const std::lock_guard lock(mutex_);
  if (failure.empty()) progress_.done = Step::kKeep;
  progress_.has_ended = true;
  progress_.failure = std::move(failure);
}

}  // namespace dyno
