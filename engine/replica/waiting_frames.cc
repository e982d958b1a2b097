// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/waiting_frames.h"

#include <algorithm>
#include <iterator>
#include <span>

#include "engine/replica/missing_values.h"

namespace dyno {

size_t WaitingFrames::index_of(std::string_view frames) const {
  const auto found =
      std::ranges::find(waiting_, frames.substr(0, kFrameHeadBytesMax), &Waiting::head);
  return static_cast<size_t>(found - waiting_.begin());
}

MergeOutcome WaitingFrames::merge(std::string_view frame, const std::vector<Delta>& deltas,
                                  FrameOrigin origin, int64_t unix_ms) {
  const size_t index = index_of(frame);
  const bool has_waited = index < waiting_.size();
  const bool goes_singly = has_waited && waiting_[index].asks >= kAsksMax;
  const std::string_view logged = deltas.empty() ? std::string_view() : frame;
  MergeOutcome outcome = goes_singly ? merge_singly(waiting_[index], deltas, origin, unix_ms)
                                     : dyno::merge(replica_, deltas, origin, unix_ms, logged);
  if (!outcome.lacks_values) {
    if (has_waited) waiting_.erase(waiting_.begin() + static_cast<ptrdiff_t>(index));
  } else if (has_waited) {
    if (outcome.has_asked_anew) ++waiting_[index].asks;
  } else {
    if (waiting_.size() == kFramesMax) waiting_.erase(waiting_.begin());
    waiting_.push_back({std::string(frame.substr(0, kFrameHeadBytesMax))});
  }
  return outcome;
}

MergeOutcome WaitingFrames::merge_singly(Waiting& waiting, const std::vector<Delta>& parts,
                                         FrameOrigin origin, int64_t unix_ms) {
  const std::vector<Delta> joined = join(parts);
  const std::vector<Delta>& deltas = joined.empty() ? parts : joined;
  MergeOutcome all;
  for (; waiting.merged < deltas.size(); ++waiting.merged) {
    const Delta& delta = deltas[waiting.merged];
    FrameWriter logged;
    for (const Fact& fact : delta.facts) logged.add(delta.db, delta.key, fact);
    if (logged.empty()) continue;
    MergeOutcome one = dyno::merge(replica_, {delta}, origin, unix_ms, logged.finish());
    std::ranges::move(one.to_pull, std::back_inserter(all.to_pull));
    all.has_expired |= one.has_expired;
    all.lacks_values = one.lacks_values;
    all.refused = std::move(one.refused);
    waiting.dominated = std::max(waiting.dominated, one.dominated);
    if (all.lacks_values || !all.refused.empty()) break;
  }
  const std::span<const Delta> rest = std::span(deltas).subspan(waiting.merged);
  ask_for_values(replica_, rest.first(std::min(rest.size(), kAskedAhead)), unix_ms);
  all.dominated = waiting.dominated;
  return all;
}

}  // namespace dyno
