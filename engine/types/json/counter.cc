// SPDX-License-Identifier: Apache-2.0
#include "engine/types/json/counter.h"

#include <algorithm>
#include <cmath>
#include <tuple>
#include <utility>

namespace dyno::json {
namespace {

// A number gains an actor with each process that adds to it without its rack's lease.
constexpr size_t kTotalsMax = 256;

bool is_before(const Total& a, const Total& b) {
  return std::tie(a.base, a.actor) < std::tie(b.base, b.actor);
}

}  // namespace

bool Counter::merge(const Total& total) {
  const auto place = std::lower_bound(totals_.begin(), totals_.end(), total, is_before);
  if (place == totals_.end() || is_before(total, *place)) return totals_.insert(place, total), true;
  if (place->version >= total.version) return false;
  *place = total;
  return true;
}

Sum Counter::sum(Version base, const Total* replacing) const {
  Sum all;
  const auto add = [&all](const Total& total) {
    all.whole += total.own.whole;
    all.part += total.own.part;
  };
  for (const Total& total : totals_) {
    if (total.base != base) continue;
    if (replacing != nullptr && replacing->actor <= total.actor) {
      add(*replacing);
      if (std::exchange(replacing, nullptr)->actor == total.actor) continue;
    }
    add(total);
  }
  if (replacing != nullptr) add(*replacing);
  return all;
}

void Counter::settle(Version base) {
  const Total* latest = nullptr;
  bool is_integer = true;
  for (const Total& total : totals_) {
    if (total.base != base) continue;
    if (latest == nullptr || total.version > latest->version) latest = &total;
    is_integer = is_integer && total.result.is_integer();
  }
  base_ = latest == nullptr ? 0 : base;
  if (latest == nullptr) return;
  const Sum all = sum(base, nullptr);
  const auto whole = static_cast<int64_t>(all.whole - latest->seen.whole);
  int64_t exact = 0;
  if (is_integer && !__builtin_add_overflow(latest->result.whole, whole, &exact)) {
    value_ = Scalar(Number::of(exact));
    return;
  }
  const double known = latest->result.as_double();
  const double unseen = static_cast<double>(whole) + (all.part - latest->seen.part);
  value_ =
      Scalar(Number::of(unseen != 0 && std::isfinite(known + unseen) ? known + unseen : known));
}

bool Counter::complete(const Number& amount, Total* total) const {
  const auto place = std::lower_bound(totals_.begin(), totals_.end(), *total, is_before);
  const bool is_known = place != totals_.end() && !is_before(*total, *place);
  total->own = is_known ? place->own : Sum();
  if (amount.is_integer()) {
    total->own.whole += static_cast<uint64_t>(amount.whole);
  } else {
    total->own.part += amount.as_double();
  }
  total->seen = sum(total->base, total);
  return std::isfinite(total->seen.part) && (is_known || totals_.size() < kTotalsMax);
}

}  // namespace dyno::json
