// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/record/shared_counter.h"

#include <algorithm>
#include <cmath>
#include <iterator>
#include <tuple>
#include <utility>

#include "protocol/number.h"

namespace dyno {
namespace {

constexpr size_t kManyActors = 16;

std::vector<Total>::iterator place_of(std::vector<Total>& totals, Actor actor) {
  return std::lower_bound(totals.begin(), totals.end(), actor,
                          [](const Total& total, Actor wanted) { return total.actor < wanted; });
}

const Total* find(const std::vector<Total>& totals, Actor actor) {
  auto at = place_of(const_cast<std::vector<Total>&>(totals), actor);
  return at != totals.end() && at->actor == actor ? &*at : nullptr;
}

bool began_later(const Total& a, const Total& b) {
  return std::tie(a.generation, a.actor) > std::tie(b.generation, b.actor);
}

// Returns whether something changed.
bool raise(std::vector<Total>& totals, const Total& total) {
  auto at = place_of(totals, total.actor);
  if (at == totals.end() || at->actor != total.actor) {
    const auto place = at - totals.begin();
    // New actors are rare, and a counter with many may stay an object: its room must not double.
    if (totals.size() >= kManyActors && totals.size() == totals.capacity()) {
      totals.reserve(totals.size() + totals.size() / 8);
    }
    totals.insert(totals.begin() + place, total);
    if (totals.size() <= SharedCounter::kActorsMax) return true;
    auto first = std::max_element(totals.begin(), totals.end(), began_later);
    const bool is_kept = first->actor != total.actor;
    totals.erase(first);
    return is_kept;
  }
  if (!is_later(total, *at)) return false;
  *at = total;
  return true;
}

// The same for many totals. One by one, each new actor would move all that follow it.
bool raise(std::vector<Total>& totals, std::vector<Total> more) {
  if (more.size() < 2) return !more.empty() && raise(totals, more.front());
  auto by_actor = [](const Total& a, const Total& b) {
    return a.actor != b.actor ? a.actor < b.actor : is_later(a, b);
  };
  std::stable_sort(more.begin(), more.end(), by_actor);
  std::vector<Total> all;
  all.reserve(totals.size() + more.size());
  std::merge(totals.begin(), totals.end(), more.begin(), more.end(), std::back_inserter(all),
             by_actor);
  auto is_same = [](const Total& a, const Total& b) { return a.actor == b.actor; };
  all.erase(std::unique(all.begin(), all.end(), is_same), all.end());
  if (all.size() > SharedCounter::kActorsMax) {
    auto end = all.begin() + SharedCounter::kActorsMax;
    std::nth_element(all.begin(), end, all.end(), began_later);
    all.erase(end, all.end());
    std::sort(all.begin(), all.end(), by_actor);
  }
  if (all == totals) return false;
  totals.assign(all.begin(), all.end());  // Without the spare capacity of `all`.
  return true;
}

std::string format_whole(__int128 value) {
  if (value == static_cast<int64_t>(value)) return std::to_string(static_cast<int64_t>(value));
  bool negative = value < 0;
  auto rest =
      negative ? -static_cast<unsigned __int128>(value) : static_cast<unsigned __int128>(value);
  std::string digits;
  do {
    digits.push_back(static_cast<char>('0' + static_cast<int>(rest % 10)));
    rest /= 10;
  } while (rest != 0);
  if (negative) digits.push_back('-');
  std::reverse(digits.begin(), digits.end());
  return digits;
}

}  // namespace

bool SharedCounter::has_total(Actor actor) const {
  return find(totals_, actor) != nullptr;
}

bool SharedCounter::is_observed(Actor actor) const {
  const Total* seen = find(observed_, actor);
  if (seen == nullptr) return false;
  const Total* own = find(totals_, actor);
  return own == nullptr || !is_later(*own, *seen);
}

bool SharedCounter::set_base(Base base) {
  if (base <= base_) return false;
  base_ = std::move(base);
  settled_at_ = 0;
  return true;
}

bool SharedCounter::add_total(const Total& total) {
  if (!raise(totals_, total)) return false;
  settled_at_ = 0;
  return true;
}

void SharedCounter::add(std::vector<Total> totals, std::vector<Total> observed) {
  const bool is_counted = raise(totals_, std::move(totals));
  if (raise(observed_, std::move(observed)) || is_counted) settled_at_ = 0;
}

Total SharedCounter::add(Actor actor, Stamp stamp, Amount amount, bool has_generations) {
  Total next{actor, stamp, stamp, amount};
  if (!has_generations) next.generation = actor_rack(actor);
  const Total* own = find(totals_, actor);
  if (own != nullptr && (!is_observed(actor) || !has_generations)) {
    next.generation = own->generation;
    next.sum = own->sum + amount;
    // Where one actor adds what another takes, their fractions would pile up, and lose digits.
    if (std::fabs(next.sum.part) >= 2)
      next.sum = Amount{next.sum.whole} + Amount::of(next.sum.part);
  }
  add_total(next);
  return next;
}

bool SharedCounter::can_add(Actor actor, Amount amount) const {
  const Total* own = find(totals_, actor);
  return own == nullptr || std::isfinite((own->sum + amount).part);
}

void SharedCounter::observe_older(Stamp stamp) {
  std::vector<Total> older;
  std::copy_if(totals_.begin(), totals_.end(), std::back_inserter(older),
               [&](const Total& total) { return total.stamp < stamp; });
  (void)raise(observed_, std::move(older));
  settled_at_ = 0;
}

void SharedCounter::clear() {
  base_ = {};
  totals_.clear();
  observed_.clear();
  settled_at_ = 0;
}

// Adds floating-point parts to the base in the order of the actors, so that every replica gets the
// same bits.
std::optional<Amount> SharedCounter::sum(const Cut& cut) const {
  Amount sum;
  if (has_base(cut)) {
    if (type_ == Type::kZSet) {
      sum = Amount::of(base_.score);
    } else if (const auto whole = parse_int64(base_.text)) {
      sum.whole = *whole;
    } else if (const auto number = parse_long_double(base_.text)) {
      sum = Amount::of(*number);
    } else {
      return std::nullopt;
    }
  }
  for_each_unobserved(cut, [&](const Total& total, const Total* seen) {
    sum = sum + (seen != nullptr ? total.sum - seen->sum : total.sum);
    return true;
  });
  return sum;
}

std::string SharedCounter::text(const Cut& cut) const {
  const std::optional<Amount> all = sum(cut);
  if (!all || (has_base(cut) && !has_unobserved(cut))) return base_.text;
  return all->part == 0 ? format_whole(all->whole) : format_long_double(all->rounded());
}

double SharedCounter::score(const Cut& cut) const {
  const auto score = static_cast<double>(sum(cut).value_or(Amount{}).rounded());
  return std::isnan(score) || score == 0 ? 0 : score;
}

Stamp SharedCounter::latest() const {
  Stamp latest = base_.stamp;
  for (const Total& total : totals_) latest = std::max(latest, total.stamp);
  for (const Total& total : observed_) latest = std::max(latest, total.stamp);
  return latest;
}

bool SharedCounter::collect(const Cut& cut, Stamp horizon, Stamp now) {
  if (has_unobserved(cut) || latest() > horizon) {
    settled_at_ = 0;
    return false;
  }
  if (settled_at_ == 0) settled_at_ = now;
  if (horizon < settled_at_) return false;
  totals_.clear();
  observed_.clear();
  settled_at_ = 0;
  return true;
}

}  // namespace dyno
