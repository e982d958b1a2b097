// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/plain_counter.h"

#include <algorithm>
#include <utility>

#include "engine/execution/live_key.h"
#include "engine/replica/record/counter_bytes.h"
#include "engine/types/string/string.h"
#include "protocol/number.h"

namespace dyno {
namespace {

// Keeps the memory of its totals from one key to the next.
SharedCounter& thread_counter() {
  static thread_local SharedCounter counter(Type::kString);
  return counter;
}

}  // namespace

bool is_plain_sum(const SharedCounter& counter) {
  const std::vector<Total>& totals = counter.totals();
  // A fraction may be rounded away while the sum is large, and show again later.
  if (counter.base().exists && !parse_int64(counter.base().text)) return false;
  return counter.observed().empty() && totals.size() < CounterBytes::kTotalsMax &&
         std::ranges::all_of(totals, [](const Total& total) { return total.sum.part == 0; });
}

PlainCounter::PlainCounter(Replica& replica, SlotIndex slot, int db, std::string_view name)
    : replica_(replica),
      slot_(replica.slot(slot)),
      db_(db),
      name_(name),
      hash_(replica.key_hash(db, name)),
      shared_hash_(replica.hash().key(db, name)),
      flushed_(replica.flushed(db, name)),
      row_(slot_.find_with_notes(hash_)),
      counter_(thread_counter()) {
  if (slot_.history(hash_) != nullptr || replica.faults().no_shortcuts ||
      replica.faults().no_generations) {
    return;
  }
  if (row_.is_counter()) running_ = RunningTotal::of(row_, replica.actor_numbers());
  if (running_ && running_->first >= flushed_) {
    deadline_ms_ = replica.inline_deadline_ms(row_, db, name);
    is_plain_ = true;
  } else if (unpack()) {
    deadline_ms_ = record_->deadline_ms;
    is_plain_ = record_->other_stamp == 0 && is_plain_sum(counter_);
  }
}

bool PlainCounter::unpack() {
  running_.reset();
  KeyRecord& record = record_.emplace();
  if (is_new()) {
    record.is_live = true;
    record.db = db_;
    counter_.clear();
  } else if (row_.is_counter()) {
    replica_.read_inline(row_, db_, name_, &record, &counter_);
  } else if (ReplicaSlot::is_brief(row_.word)) {
    (void)ReplicaSlot::brief(row_.word)->copy_counter(&record, &counter_);
  }
  return record.is_live;
}

std::string PlainCounter::text() const {
  if (running_) return std::to_string(running_->base + running_->sum);
  return counter_.text({.base = std::max(record_->clear, flushed_)});
}

bool PlainCounter::advance(Stamp stamp, __int128 sum) {
  const InlineRecord row = RunningTotal::advanced(row_, stamp, sum);
  if (row.word == 0) return false;
  const DigestHash& hash = replica_.hash();
  const auto term_at = [&](Stamp at) {
    return total_term(hash, shared_hash_, hash.element({}),
                      {running_->actor, running_->generation, at}, nullptr);
  };
  slot_.digest += term_at(stamp) - term_at(row_.latest());
  slot_.set(hash_, row.word, row.notes);
  running_->sum = static_cast<int64_t>(sum);
  return true;
}

Digest PlainCounter::term_of(Actor actor) const {
  const auto total = std::ranges::find(counter_.totals(), actor, &Total::actor);
  if (total == counter_.totals().end()) return {};
  return total_term(replica_.hash(), shared_hash_, replica_.hash().element({}), *total, nullptr);
}

Total PlainCounter::add(Stamp stamp, __int128 amount) {
  if (running_) {
    const Actor actor = running_->actor;
    const bool is_own = actor == replica_.actor() || actor == replica_.actor_for(nullptr, stamp);
    if (is_own && advance(stamp, running_->sum + amount)) {
      return {actor, running_->generation, stamp, {.whole = running_->sum}};
    }
    unpack();
  }
  const Actor actor = replica_.actor_for(&counter_, stamp);
  slot_.digest -= term_of(actor);
  const Total total = counter_.add(actor, stamp, {.whole = amount});
  slot_.digest += term_of(actor);
  store(stamp);
  return total;
}

bool PlainCounter::merge(const Total& total) {
  if (running_) {
    const bool continues = total.actor == running_->actor &&
                           total.generation == running_->generation &&
                           total.stamp > row_.latest() && !total.sum.has_part();
    if (continues && advance(total.stamp, total.sum.whole)) return true;
    unpack();
  }
  slot_.digest -= term_of(total.actor);
  const bool is_new = counter_.add_total(total);
  slot_.digest += term_of(total.actor);
  store(total.stamp);
  return is_new;
}

void PlainCounter::store(Stamp stamp) {
  KeyRecord& record = *record_;
  record.type_stamp = std::max(record.type_stamp, stamp);
  record.latest = std::max(record.latest, stamp);
  if (is_new()) record.deadline_stamp = stamp;
  slot_.may_have_counters = true;
  BriefRecord* const old =
      ReplicaSlot::is_brief(row_.word) ? ReplicaSlot::brief(row_.word) : nullptr;
  const BriefRecord* brief = nullptr;
  const InlineRecord row = InlineCounter::of(record, counter_, replica_.actor_numbers());
  if (row.word != 0) {
    BriefRecord::release(old);
    slot_.set(hash_, row.word, row.notes);
  } else {
    brief = BriefRecord::write(record, &counter_, old, {});
    if (brief != old) slot_.set(hash_, ReplicaSlot::word(brief));
  }
  if ((old == nullptr) == (brief == nullptr)) return;
  replica_.counts().records.fetch_add(old == nullptr ? 1 : -1, std::memory_order_relaxed);
}

bool merge_plain_counter(Replica& replica, const Delta& delta, KeyHash hash, bool is_write,
                         int64_t now_ms) {
  if (delta.facts.empty() || delta.facts.size() > 2) return false;
  const Fact& fact = delta.facts.back();
  if (fact.kind != FactKind::kTotal || fact.type != Type::kString) return false;
  PlainCounter state(replica, hash.slot(), delta.db, delta.key);
  if (!state.is_plain(now_ms) || state.is_new() != (delta.facts.size() == 2)) return false;
  const Fact no_deadline{.kind = FactKind::kDeadline, .stamp = fact.stamp, .number = -1};
  if (state.is_new() &&
      (delta.facts.front() != no_deadline || fact.stamp < replica.flushed(delta.db, delta.key))) {
    return false;
  }
  LiveKey live(replica.executor(), delta.db, delta.key, hash, INT64_MIN);
  live.context().now_ms = now_ms;
  Key& key = live.key();
  if (is_write) key.touch();
  if (!state.merge(fact.total)) return true;
  const std::string text = state.text();
  String::Buffer buffer;
  if (key.exists() && text == String(key).view(&buffer)) return true;
  String(key).assign(text, {DeadlineChange::Kind::kKeep});
  key.changed();
  return true;
}

}  // namespace dyno
