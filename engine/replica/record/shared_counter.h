// SPDX-License-Identifier: Apache-2.0
//
// A counter that several replicas increment concurrently: a string, a field or a score that INCR or
// a similar command has changed.
//
//   counter := base, left by the last SET or DEL; per actor the running total of its increments;
//              per actor the observed total, which writes of the base had seen
//   value   := base + for each actor the part of its total that is not observed
//
// So every increment counts once, and a SET or DEL removes exactly the increments that its node had
// seen, even if another SET wins. Three rules ensure this; model checking refuted simpler ones.
// Observed totals are the largest of all writes of the base, not just those of the winning one. An
// actor whose total is absent or fully observed begins a new generation at zero. A total and its
// observed mark are dropped together, and only once every replica is known to have both, as well as
// everything written before it had them.
//
// A counter has an actor for each rack, and gains one with each process that increments it without
// the lease of its rack's actor, as in its first seconds. kActorsMax allows for one restart a day
// in each of nine racks for twenty years, and bounds what a hostile peer can make an increment
// cost. Beyond it, the totals whose generations began last are kept, in whatever order they arrive,
// so that replicas still agree; the same goes for observed totals.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/keyspace/entry.h"
#include "engine/replica/delta/delta.h"
#include "engine/replica/record/slot_digest.h"

namespace dyno {

class SharedCounter {
 public:
  static constexpr size_t kActorsMax = 65536;

  // A string's or field's text, or a score.
  struct Base {
    Stamp stamp = 0;
    bool exists = false;
    std::string text = {};
    double score = 0;

    // The larger of two writes wins: the later one, or with equal stamps the one with the larger
    // bytes.
    friend auto operator<=>(const Base&, const Base&) = default;
  };

  // Anything older than the cut is gone: the base by a deletion or an expiry, totals only by an
  // expiry. A deletion observes totals for good. An expiry only hides them, since a write that
  // arrives late may turn out to have extended the deadline.
  struct Cut {
    Stamp base = 0;
    Stamp totals = 0;
  };

  explicit SharedCounter(Type type) : type_(type) {}

  [[nodiscard]] Type type() const { return type_; }
  [[nodiscard]] const Base& base() const { return base_; }
  [[nodiscard]] const std::vector<Total>& totals() const { return totals_; }
  [[nodiscard]] const std::vector<Total>& observed() const { return observed_; }
  [[nodiscard]] bool has_total(Actor actor) const;
  // All that the actor has added is observed, and not collected yet.
  [[nodiscard]] bool is_observed(Actor actor) const;

  // Merge a fact; return true if something changed.
  bool set_base(Base base);
  bool add_total(const Total& total);
  // Merges many facts, in time linear in their number and in that of the actors here.
  void add(std::vector<Total> totals, std::vector<Total> observed);

  // A write on this node: adds `amount` at `stamp` and returns the new total of `actor`. Without
  // generations, a fault for tests, it continues an observed or collected total.
  [[nodiscard]] Total add(Actor actor, Stamp stamp, Amount amount, bool has_generations = true);
  // Whether the new total would be finite: no other node accepts one that is not.
  [[nodiscard]] bool can_add(Actor actor, Amount amount) const;
  // A SET or DEL on this node has seen all totals here, or those older than a stamp.
  void observe_all() { observe_older(UINT64_MAX); }
  void observe_older(Stamp stamp);
  // Drops everything, but keeps its memory.
  void clear();
  // REQUIRES: it is clear, or all else is about to be replaced.
  void set_type(Type type) { type_ = type; }

  [[nodiscard]] bool has_base(const Cut& cut) const {
    return base_.exists && base_.stamp >= cut.base;
  }
  [[nodiscard]] bool is_alive(const Cut& cut) const { return has_base(cut) || has_unobserved(cut); }
  [[nodiscard]] bool has_unobserved(const Cut& cut) const {
    return !for_each_unobserved(cut, [](const Total&, const Total*) { return false; });
  }
  // Calls visit(total, seen) for the totals that are not fully observed, by ascending actor, until
  // it returns false. `seen` is the observed total of the same generation, or null. Returns whether
  // it reached the end.
  template <class Visit>
  bool for_each_unobserved(const Cut& cut, Visit&& visit) const {
    auto seen = observed_.begin();
    for (const Total& total : totals_) {
      if (total.stamp < cut.totals) continue;
      while (seen != observed_.end() && seen->actor < total.actor) ++seen;
      const bool is_seen = seen != observed_.end() && seen->actor == total.actor;
      if (is_seen && !is_later(total, *seen)) continue;
      const bool is_same = is_seen && seen->generation == total.generation;
      if (!visit(total, is_same ? &*seen : nullptr)) return false;
    }
    return true;
  }

  // Nothing if the base is no number.
  [[nodiscard]] std::optional<Amount> sum(const Cut& cut) const;
  // What GET or HGET shows. Text that is not a number stays as it is, whatever was added to it.
  [[nodiscard]] std::string text(const Cut& cut) const;
  [[nodiscard]] double score(const Cut& cut) const;

  // The largest stamp in the counter.
  [[nodiscard]] Stamp latest() const;
  // Drops observed totals in two steps. `horizon` is the stamp up to which every replica has every
  // write. The first call after it has passed the totals notes `now`, the node's clock; once the
  // horizon has passed that too, the totals go. Returns true if only the base is left.
  bool collect(const Cut& cut, Stamp horizon, Stamp now);
  // collect() has taken the first of its two steps.
  [[nodiscard]] bool is_settling() const { return settled_at_ != 0; }

 private:
  friend struct CounterBytes;

  Type type_;
  Base base_;
  std::vector<Total> totals_;  // By ascending actor, like observed_.
  std::vector<Total> observed_;
  Stamp settled_at_ = 0;
};

// The part of a digest that stands for a total of that key and element; `seen` as in
// for_each_unobserved().
[[nodiscard]] inline Digest total_term(const DigestHash& hash, uint64_t key, uint64_t element,
                                       const Total& total, const Total* seen) {
  const uint64_t actor = total.actor;
  return hash.term(key, element ^ (actor << 32 | actor), total.stamp,
                   total.generation ^ (seen != nullptr ? seen->stamp * 3 : 0));
}

}  // namespace dyno
