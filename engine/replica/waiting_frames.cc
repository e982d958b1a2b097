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
                                  FrameOrigin origin, int64_t unix_ms, int64_t as_of_ms) {
  const size_t index = index_of(frame);
  const bool has_waited = index < waiting_.size();
  const bool goes_singly = has_waited && waiting_[index].asks >= kAsksMax;
  const std::string_view logged = deltas.empty() ? std::string_view() : frame;
  MergeOutcome outcome = goes_singly
                             ? merge_singly(waiting_[index], deltas, origin, unix_ms, as_of_ms)
                             : dyno::merge(replica_, deltas, origin, unix_ms, logged, as_of_ms);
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

bool WaitingFrames::write_next(const Waiting& waiting, const Delta& delta,
                               FrameWriter* frame) const {
  if (!is_flush(delta) ||
      (delta.db != kFurtherDatabases && replica_.keyspace().key_count(delta.db) == 0)) {
    for (const Fact& fact : delta.facts) frame->add(delta.db, delta.key, fact);
    return true;
  }
  constexpr Token kPartTokens = kAllTokens.last / kFlushParts + 1;
  const Token first = waiting.flushed * kPartTokens;
  Flush flush = flush_of(delta);
  for (TokenRange& range : flush.ranges) {
    range = {std::max(range.first, first), std::min(range.last, first + (kPartTokens - 1))};
  }
  std::erase_if(flush.ranges, [](TokenRange range) { return range.first > range.last; });
  if (!flush.ranges.empty()) write_flush(flush, frame);
  return waiting.flushed + 1 == kFlushParts;
}

MergeOutcome WaitingFrames::merge_singly(Waiting& waiting, const std::vector<Delta>& parts,
                                         FrameOrigin origin, int64_t unix_ms, int64_t as_of_ms) {
  const std::vector<Delta> joined = join(parts);
  const std::vector<Delta>& deltas = joined.empty() ? parts : joined;
  MergeOutcome all;
  std::vector<Delta> next;
  while (waiting.merged < deltas.size()) {
    FrameWriter writer;
    const bool is_last = write_next(waiting, deltas[waiting.merged], &writer);
    MergeOutcome one;
    if (!writer.empty()) {
      const std::string_view frame = writer.finish();
      one.refused = read_frame(frame, &next);
      if (one.refused.empty()) one = dyno::merge(replica_, next, origin, unix_ms, frame, as_of_ms);
    }
    std::ranges::move(one.to_pull, std::back_inserter(all.to_pull));
    all.lacks_values = one.lacks_values;
    all.refused = std::move(one.refused);
    waiting.dominated = std::max(waiting.dominated, one.dominated);
    if (all.lacks_values || !all.refused.empty()) break;
    waiting.flushed = is_last ? 0 : waiting.flushed + 1;
    if (is_last) ++waiting.merged;
  }
  const std::span<const Delta> rest = std::span(deltas).subspan(waiting.merged);
  ask_for_values(replica_, rest.first(std::min(rest.size(), kAskedAhead)), unix_ms);
  all.dominated = waiting.dominated;
  return all;
}

}  // namespace dyno
