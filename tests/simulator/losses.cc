// SPDX-License-Identifier: Apache-2.0
#include "tests/simulator/losses.h"

#include <algorithm>
#include <utility>

namespace dyno::simulator {
namespace {

bool has_hit_majority(const std::vector<Harm>& harms, Token token, std::optional<uint16_t> dc) {
  const RangeSet own = {{token, token}};
  return std::ranges::any_of(harms, [&](const Harm& lost) {
    const auto is_beside = [&](const Harm& each) {
      return each.dc == lost.dc && intersect(each.ranges, own);
    };
    return lost.is_lost && lost.dc == dc.value_or(lost.dc) && is_beside(lost) &&
           std::cmp_greater_equal(std::ranges::count_if(harms, is_beside), lost.quorum);
  });
}

}  // namespace

bool Losses::add(Loss loss) {
  // Where ranges overlap, one of them begins.
  const bool is_beyond = std::ranges::any_of(loss.harms, [&](const Harm& harm) {
    return std::ranges::any_of(harm.ranges, [&](const TokenRange& range) {
      return has_hit_majority(loss.harms, range.first, harm.dc);
    });
  });
  if (is_beyond) losses_.push_back(std::move(loss));
  return is_beyond;
}

const Losses::Loss* Losses::first(Token token, std::optional<uint16_t> dc, int64_t from_us) const {
  const auto found = std::ranges::find_if(losses_, [&](const Loss& each) {
    return each.at_us >= from_us && has_hit_majority(each.harms, token, dc);
  });
  return found == losses_.end() ? nullptr : &*found;
}

}  // namespace dyno::simulator
