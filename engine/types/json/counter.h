// SPDX-License-Identifier: Apache-2.0
//
// A number of a document that several replicas add to. Each actor has a running total for the
// write that set the number, and all totals count until the number is replaced.
//
// Sums of doubles depend on their order, so the value is not computed from the totals alone. It is
// the result of the latest addition, plus whatever that addition had not seen. Without concurrent
// additions, it is thus exactly that of a plain document.
#pragma once

#include <cstdint>
#include <span>

#include "engine/json/packed_value.h"
#include "engine/memory/containers.h"
#include "engine/types/json/address.h"

namespace dyno::json {

struct Sum {
  uint64_t whole = 0;  // Of integers; wraps around.
  double part = 0;     // Of doubles.
};

struct Total {
  Version base = 0;  // Of the write that set the number.
  uint32_t actor = 0;
  Version version = 0;  // Of the actor's latest addition.
  Sum own;
  Sum seen;       // The sum of all totals just after that addition.
  Number result;  // The value then.
};

class Counter : public memory::Counted {
 public:
  // Also of writes that are not the number's, or not yet.
  [[nodiscard]] std::span<const Total> totals() const { return totals_; }

  // False if it is not news.
  bool merge(const Total& total);
  template <class Condition>
  void drop_if(Condition&& condition) {
    std::erase_if(totals_, condition);
  }

  // Computes the value for the number that `base` wrote, or with 0 for none.
  void settle(Version base);
  // None if no total counts.
  [[nodiscard]] Packed value() const { return base_ != 0 ? value_.packed() : Packed(); }
  [[nodiscard]] bool counts(const Total& total) const { return total.base == base_; }

  // Completes the total of an addition from its base, actor and result. False if the addition must
  // be written as a value instead: its sums would not be finite, or there are too many actors.
  [[nodiscard]] bool complete(const Number& amount, Total* total) const;

 private:
  // In one order on every replica. `replacing` stands for the total of its actor.
  [[nodiscard]] Sum sum(Version base, const Total* replacing) const;

  memory::Vector<Total> totals_;  // By base, then actor.
  Version base_ = 0;
  Scalar value_;
};

}  // namespace dyno::json
