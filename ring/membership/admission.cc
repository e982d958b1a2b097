// SPDX-License-Identifier: Apache-2.0
#include "ring/membership/admission.h"

#include <algorithm>
#include <utility>

#include "protocol/check.h"

namespace dyno {

void Admission::link_up(NodeIndex node) {
  ++links_;
  contradicting_.erase(node);
}

void Admission::link_down() {
  DYNO_CHECK(links_ > 0);
  --links_;
}

void Admission::turned_away(Now now, bool has_data) {
  turned_away_us_ = now.mono_us;
  if (has_data) kept_out_us_ = now.mono_us;
}

void Admission::set_contradicts(NodeIndex node, bool contradicts) {
  if (contradicts) {
    contradicting_.insert(node);
  } else {
    contradicting_.erase(node);
  }
}

// While all peers that are up refuse this node, it does not begin to serve: they have what it
// lacks. Nor does it begin together with others that lack the same: their lists may be wrong, too.
Admission::Delay Admission::look(Now now, bool is_in_ring) {
  look_at_place(now);
  has_joined_ |= is_in_ring;
  look_at_list(now);
  const auto is_recent = [now](int64_t at_us) {
    return at_us != kNever && now.mono_us - at_us <= kSilenceUs;
  };
  const bool is_shut_out = links_ == 0 && is_recent(turned_away_us_);
  return {.is_postponed = is_shut_out || refused_since_us_ != kNever,
          .is_kept_out = is_recent(kept_out_us_)};
}

void Admission::look_at_place(Now now) {
  if (std::exchange(is_refused_, false)) {
    refused_last_us_ = now.mono_us;
    refused_since_us_ = std::min(refused_since_us_, now.mono_us);
  }
  if (links_ > 0 || now.mono_us - refused_last_us_ > kSilenceUs) refused_since_us_ = kNever;
  if (refused_since_us_ == kNever) return;
  is_superseded_ |= refused_last_us_ - refused_since_us_ > kRefusedUs;
}

void Admission::look_at_list(Now now) {
  if (has_joined_ || std::ssize(contradicting_) <= links_) {
    outvoted_since_us_ = kNever;
    return;
  }
  outvoted_since_us_ = std::min(outvoted_since_us_, now.mono_us);
  has_wrong_list_ |= now.mono_us - outvoted_since_us_ >= kOutvotedUs;
}

}  // namespace dyno
