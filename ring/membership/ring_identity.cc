// SPDX-License-Identifier: Apache-2.0
#include "ring/membership/ring_identity.h"

#include <algorithm>
#include <utility>

#include "protocol/contains.h"
#include "protocol/peer_codec.h"
#include "protocol/peer_message.h"

namespace dyno {
namespace {

// The first nodes alone have marks, so that the greetings of a large ring stay small.
constexpr size_t kMarkedNodes = 8;

bool share_a_mark(const RingMarks& one, const RingMarks& other) {
  const auto is_shared = [&](uint64_t mark) { return mark != 0 && contains(other.marks, mark); };
  return std::ranges::any_of(one.marks, is_shared);
}

bool are_of_different_rings(const RingMarks& one, const RingMarks& other) {
  if (share_a_mark(one, other)) return false;
  const auto keeps_out = [](const RingMarks& ring, const RingMarks& node) {
    return ring.sealed_ms != 0 && (node.sealed_ms != 0 || node.flushed_ms > ring.sealed_ms);
  };
  return keeps_out(one, other) || keeps_out(other, one);
}

}  // namespace

RingIdentity::RingIdentity(NodeIndex self, uint64_t draw, Keep keep)
    : self_(self), keep_(std::move(keep)) {
  own_.marks.resize(kMarkedNodes);
  if (self < kMarkedNodes) own_.marks[self] = draw;
}

void RingIdentity::begin(std::string_view bytes, int64_t flushed_ms, bool has_data_aside) {
  const std::lock_guard lock(mutex_);
  has_data_aside_ = has_data_aside;
  RingMarks stored;
  if (read_body(bytes, &stored) && stored.marks.size() == kMarkedNodes) own_ = std::move(stored);
  if (own_.sealed_ms == 0) own_.flushed_ms = static_cast<uint64_t>(flushed_ms);
  risk_.has_flushed = flushed_ms != 0;
}

void RingIdentity::note_single_data() {
  const std::lock_guard lock(mutex_);
  risk_.has_single_data = true;
}

FlushRisk RingIdentity::own_risk() const {
  // The single node's own flushes are no danger, so that copies of its directory can found a ring.
  if (risk_.has_single_data && own_.sealed_ms == 0) return {.has_single_data = true};
  if (!risk_.has_flushed && has_flushed_) risk_.has_flushed = has_flushed_();
  return {.has_flushed = risk_.has_flushed};
}

bool RingIdentity::is_at_risk(const RingMarks& said, const FlushRisk& risk) const {
  const FlushRisk own = own_risk();
  return !share_a_mark(own_, said) &&
         ((own.has_single_data && risk.has_flushed) || (own.has_flushed && risk.has_single_data));
}

bool RingIdentity::risks_single_data(std::string_view extensions) const {
  RingMarks said;
  FlushRisk risk;
  const std::lock_guard lock(mutex_);
  return read_extension(extensions, kRingMarksTag, &said) &&
         read_extension(extensions, kFlushRiskTag, &risk) && is_at_risk(said, risk);
}

void RingIdentity::append_to(std::string* extensions) const {
  const std::lock_guard lock(mutex_);
  if (has_data_aside_ && own_.sealed_ms == 0) return;
  RingMarks told = own_;
  append_extension(kRingMarksTag, told, extensions);
  FlushRisk risk = own_risk();
  if (risk.has_single_data || risk.has_flushed) append_extension(kFlushRiskTag, risk, extensions);
}

bool RingIdentity::is_stranger(std::string_view extensions) const {
  RingMarks said;
  const std::lock_guard lock(mutex_);
  return !read_extension(extensions, kRingMarksTag, &said) || are_of_different_rings(own_, said);
}

bool RingIdentity::meet(int64_t unix_ms, const Topology& topology, NodeIndex node,
                        std::string_view extensions) {
  RingMarks said;
  const std::lock_guard lock(mutex_);
  if (!read_extension(extensions, kRingMarksTag, &said) || are_of_different_rings(own_, said)) {
    return false;
  }
  FlushRisk risk;
  if (!read_extension(extensions, kFlushRiskTag, &risk) || is_at_risk(said, risk)) return false;
  risk_.has_flushed |= risk.has_flushed;
  if (own_.sealed_ms != 0 || said.marks.size() != kMarkedNodes) return true;
  risk_.has_single_data |= risk.has_single_data;
  const RingMarks before = own_;
  if (said.sealed_ms != 0) {
    own_ = std::move(said);
  } else {
    for (size_t i = 0; i < kMarkedNodes; ++i) {
      if (own_.marks[i] == 0) own_.marks[i] = said.marks[i];
    }
    // This node is about to get that flush, and would pass it on.
    own_.flushed_ms = std::max(own_.flushed_ms, said.flushed_ms);
    met_.insert(node);
    bool has_met_all = std::ranges::any_of(own_.marks, [](uint64_t mark) { return mark != 0; });
    for (NodeIndex each = 0; each < topology.nodes().size(); ++each) {
      has_met_all &= each == self_ || met_.contains(each) || topology.is_gone(each);
    }
    if (has_met_all && !has_data_aside_) own_.sealed_ms = static_cast<uint64_t>(unix_ms);
  }
  if (own_ != before) keep_(body_of(own_));
  return true;
}

}  // namespace dyno
