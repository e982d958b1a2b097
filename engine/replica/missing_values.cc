// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/missing_values.h"

#include <algorithm>
#include <mutex>
#include <optional>

#include "engine/execution/blocking.h"
#include "engine/keyspace/cold_keys.h"
#include "engine/paging/pager.h"
#include "engine/replica/delta/delta_kinds.h"
#include "engine/replica/key_export.h"
#include "engine/replica/key_state.h"
#include "engine/replica/record/gone_items.h"

namespace dyno {
namespace {

// How long a disk may fail to read, while the other node's further messages wait. One that writes a
// key has it. One that asks for it, or brings a state that may be older, may need the last copy.
constexpr int64_t kWritePatienceMs = 1000;
constexpr int64_t kPatienceMs = UnreadableKeys::kPatienceMs;

bool is_cold(Replica& replica, int db, std::string_view name) {
  const Keyspace& keyspace = replica.keyspace();
  return keyspace.is_cold(keyspace.hash(name), db, name);
}

// Requests the value of a cold key, or the pages that the pager has noted. False if it cannot be
// read.
bool request(ColdKeys& cold, SlotIndex slot, int db, std::string_view name, int64_t patience_ms,
             MergeOutcome* outcome) {
  const ColdKeys::Verdict verdict = cold.judge_failure(slot, db, name, patience_ms);
  if (verdict == ColdKeys::Verdict::kAsk) {
    const bool is_new = cold.want(slot, db, name, /*turn=*/nullptr);
    if (outcome != nullptr) outcome->has_asked_anew |= is_new;
  }
  return verdict != ColdKeys::Verdict::kLost;
}

Presence ask_to_send(Replica& replica, int db, std::string_view name) {
  ColdKeys& cold = *replica.keyspace().cold_keys();
  const SlotIndex slot = replica.keyspace().hash(name).slot();
  // Every repair asks again for a value that no other node has.
  const bool is_broken =
      cold.unreadable().state_of(slot, db, name) >= UnreadableKeys::State::kBroken;
  return request(cold, slot, db, name, is_broken ? 0 : kPatienceMs, nullptr)
             ? Presence::kComing
             : Presence::kUnreadable;
}

// As request(), but drops the key if that fails.
bool ask(Replica& replica, int db, std::string_view name, MergeOutcome* outcome,
         int64_t patience_ms = kPatienceMs) {
  ColdKeys& cold = *replica.keyspace().cold_keys();
  const SlotIndex slot = replica.keyspace().hash(name).slot();
  const bool is_replaced =
      cold.unreadable().state_of(slot, db, name) == UnreadableKeys::State::kReplacing;
  if (request(cold, slot, db, name, is_replaced ? 0 : patience_ms, outcome)) return true;
  cold.lost().add({slot, std::string(name), db}, replica.latest_of(slot, db, name));
  cold.unreadable().remove(slot, db, name);
  (void)cold.take_failure(slot, db, name);
  // Otherwise this node would count from nothing again, in place of the totals that others have.
  const Entry* entry = replica.keyspace().find_cold(replica.keyspace().hash(name), db, name);
  const bool may_count = entry != nullptr && is_added(entry->type());
  if (may_count || replica.has_counters(slot, db, name)) replica.become_new_actor();
  replica.forget_key(slot, db, name);
  if (outcome != nullptr) outcome->to_pull.emplace_back(db, name);
  return false;
}

// Whether the delta leaves nothing of the cold key's present value. Increments may survive, but
// their totals are in memory.
bool replaces(Replica& replica, const Delta& delta, int64_t now_ms) {
  SlotIndex slot = replica.keyspace().hash(delta.key).slot();
  const KeyState state(replica, slot, delta.db, delta.key);
  const KeyRecord& record = state.record();
  // An expiry only hides increments, element by element.
  const auto hides_all = [&](Stamp floor) { return !record.counters && record.latest < floor; };
  if (const Stamp floor = state.expiry_floor(now_ms); floor != 0) return hides_all(floor);
  return std::any_of(delta.facts.begin(), delta.facts.end(), [&](const Fact& fact) {
    if (fact.stamp <= record.latest) return false;
    // A deadline takes effect after the other facts, which may need the value.
    const bool is_past = fact.kind == FactKind::kDeadline && delta.facts.size() == 1 &&
                         fact.number >= 0 && fact.number <= now_ms;
    if (!is_past) return fact.kind == FactKind::kClear;
    return fact.stamp < first_stamp_of(fact.number) && hides_all(first_stamp_of(fact.number));
  });
}

// Whether the field has a deadline, or has lost its value to one.
bool may_expire(const KeyState& state, Type type, std::string_view field) {
  return state.record().field_deadlines != nullptr || state.shelved_expiry(type, field);
}

// Adds what merging the fact looks at, except for removed items. A fact that may raise the key's
// floor needs everything.
void add_fact(const KeyState& state, const Fact& fact, int64_t now_ms, Reach* reach) {
  const KeyRecord& record = state.record();
  auto add_element = [&](Type type) {
    type == record.type ? reach->add_element(fact.element) : reach->add_all();
  };
  switch (fact.kind) {
    case FactKind::kClear:
      return fact.stamp <= record.clear ? void() : reach->add_all();
    case FactKind::kType:
      return fact.type == record.type ? void() : reach->add_all();
    case FactKind::kDeadline:
      return fact.number < 0 || fact.number > now_ms ? void() : reach->add_all();
    case FactKind::kTotal:
    case FactKind::kObserved:
      return add_element(fact.type);
    case FactKind::kFieldDeadline:
      if (fact.number >= 0 || may_expire(state, type_of_deadline(fact), fact.element))
        return reach->add_all();
      return add_element(type_of_deadline(fact));
    case FactKind::kField:
    case FactKind::kFieldGone:
      return add_element(Type::kHash);
    case FactKind::kMember:
    case FactKind::kMemberGone:
      return add_element(Type::kSet);
    case FactKind::kScore:
    case FactKind::kScoreGone:
      return add_element(Type::kZSet);
    case FactKind::kStreamPart:
    case FactKind::kStreamPartGone:
    case FactKind::kPart:
    case FactKind::kPartGone:
      return add_element(type_of_part(fact));
    case FactKind::kItem:
    case FactKind::kItemGone:
      break;
    default:
      return reach->add_all();
  }
  if (record.type != Type::kList) return reach->add_all();
  if (fact.kind == FactKind::kItemGone) return;
  const ItemIds& ids = record.list->ids;
  const std::optional<size_t> index = ids.find(fact.item);
  index ? reach->add_ranks({*index, 1}) : reach->add_cut(ids.lower_bound(fact.item));
}

// Whether the key's value has to come back, or of a paged one some of what add(Reach*) names.
template <class Add>
bool needs(Replica& replica, int db, std::string_view name, const Add& add) {
  Keyspace& keyspace = replica.keyspace();
  Entry* cold = keyspace.find_cold(keyspace.hash(name), db, name);
  if (cold == nullptr || cold->encoding() == Encoding::kCold) return cold != nullptr;
  Reach reach(cold);
  add(&reach);
  return !keyspace.pager()->admit(reach);
}

bool needs_all(Replica& replica, int db, std::string_view name) {
  return needs(replica, db, name, [](Reach* reach) { reach->add_all(); });
}

bool needs_value(Replica& replica, const Delta& delta, int64_t now_ms) {
  if (!is_cold(replica, delta.db, delta.key) || replaces(replica, delta, now_ms)) return false;
  return needs(replica, delta.db, delta.key, [&](Reach* reach) {
    const KeyState state(replica, replica.keyspace().hash(delta.key).slot(), delta.db, delta.key);
    if (state.expiry_floor(now_ms) != 0) reach->add_all();
    for (const Fact& fact : delta.facts) add_fact(state, fact, now_ms, reach);
    if (state.record().list == nullptr) return;
    for (const ItemIds::Range gone : removed_ranges(state.record().list->ids, delta.facts)) {
      reach->add_cut(gone.position);
      reach->add_cut(gone.position + gone.count);
    }
  });
}

// Whether a flush removes only parts of some cold values, which it then needs in memory.
bool flush_lacks_values(Replica& replica, const Flush& flush, int64_t now_ms,
                        MergeOutcome* outcome) {
  bool lacks = false;
  for (uint32_t i = 0; i < kSlotCount; ++i) {
    auto index = static_cast<SlotIndex>(i);
    if (!flush.overlaps(tokens_of(i)) || replica.slot(index).is_all_before(flush.stamp)) continue;
    for (const NamedKey& key : replicated_keys(replica, index, flush.only_database())) {
      if (!flush.concerns(key.db) || !is_cold(replica, key.db, key.name)) continue;
      if (!flush.contains(replica.keyspace().hash(key.name).token)) continue;
      {
        const KeyState state(replica, index, key.db, key.name);
        const KeyRecord& record = state.record();
        // The flush ends an earlier deadline, which then hides nothing.
        const bool is_timed = record.deadline_stamp >= flush.stamp;
        const Stamp floor = std::max(flush.stamp, is_timed ? state.floor(now_ms) : state.floor());
        if (record.latest < floor) continue;
        const bool is_logged_anew =
            replica.log() != nullptr && record.may_build_on_older(flush.stamp);
        if (!is_logged_anew && record.counters == nullptr && is_whole_above(record, floor))
          continue;
      }
      lacks |= needs_all(replica, key.db, key.name) && ask(replica, key.db, key.name, outcome);
    }
  }
  return lacks;
}

bool waiters_lack_values(Replica& replica, const std::vector<SlotIndex>& held,
                         MergeOutcome* outcome) {
  bool lacks = false;
  Keyspace& keyspace = replica.keyspace();
  for (SlotIndex index : held) {
    const Slot& slot = keyspace.slot(index);
    if (slot.side == nullptr) continue;
    slot.side->for_each_cold(keyspace, [&](const std::string& name, int db) {
      lacks |= ask(replica, db, name, outcome);
    });
  }
  return lacks;
}

}  // namespace

bool is_whole_above(const KeyRecord& record, Stamp floor) {
  if (record.parts != nullptr) return record.parts->births().oldest >= floor;
  bool is_whole = true;
  if (record.type == Type::kList) {
    if (record.list == nullptr || record.list->ids.empty()) return false;
    const ItemIds& ids = record.list->ids;
    ids.for_each_run(0, ids.size(),
                     [&](const ItemId& id, uint32_t) { is_whole &= id.stamp >= floor; });
    return is_whole;
  }
  if (record.base < floor) return false;
  record.stamps.for_each([&](uint64_t, uint64_t stamp) { is_whole &= stamp >= floor; });
  return is_whole;
}

bool is_whole_below(const KeyRecord& record, Stamp floor) {
  if (record.parts != nullptr) return record.parts->births().latest < floor;
  bool is_whole = record.base < floor;
  record.stamps.for_each([&](uint64_t, uint64_t stamp) { is_whole &= stamp < floor; });
  return is_whole;
}

bool lacks_value(Replica& replica, int db, std::string_view name) {
  if (!replica.keyspace().has_chilled()) return false;
  return needs_all(replica, db, name) && ask(replica, db, name, nullptr);
}

Presence ask_for_part(Replica& replica, int db, std::string_view name, std::string_view place) {
  if (!replica.keyspace().has_chilled()) return Presence::kThere;
  auto add = [&](Reach* reach) { add_part(replica, place, reach); };
  return needs(replica, db, name, add) ? ask_to_send(replica, db, name) : Presence::kThere;
}

Presence ask_for_rest(Replica& replica, int db, std::string_view name, int64_t unix_ms,
                      HistoryPlace place) {
  if (!replica.keyspace().has_chilled()) return Presence::kThere;
  auto add = [&](Reach* reach) { add_rest(replica, unix_ms, place, reach); };
  return needs(replica, db, name, add) ? ask_to_send(replica, db, name) : Presence::kThere;
}

bool prepare_paging(Replica& replica, int db, std::string_view name) {
  KeyState state(replica, replica.keyspace().hash(name).slot(), db, name);
  // When a deadline that has lapsed is collected, the log needs the whole value.
  if (!state->is_live || state->lapsed) return false;
  state.keep_version();
  return true;
}

bool lacks_values(Replica& replica, const std::vector<Delta>& deltas, FrameOrigin origin,
                  const std::vector<SlotIndex>& held, bool locks_all, int64_t now_ms,
                  MergeOutcome* outcome) {
  const int64_t patience_ms = origin == FrameOrigin::kWrite ? kWritePatienceMs : kPatienceMs;
  bool lacks = waiters_lack_values(replica, held, outcome);
  for (const Delta& delta : deltas) {
    if (!is_flush(delta)) {
      lacks |= needs_value(replica, delta, now_ms) &&
               ask(replica, delta.db, delta.key, outcome, patience_ms);
      continue;
    }
    if (locks_all) lacks |= flush_lacks_values(replica, flush_of(delta), now_ms, outcome);
  }
  return lacks;
}

void ask_for_values(Replica& replica, std::string_view frame, int64_t now_ms) {
  std::vector<Delta> deltas;
  if (read_frame(frame, &deltas).empty()) ask_for_values(replica, deltas, now_ms);
}

void ask_for_values(Replica& replica, std::span<const Delta> deltas, int64_t now_ms) {
  for (const Delta& delta : deltas) {
    if (is_flush(delta)) continue;
    SlotIndex slot = replica.keyspace().hash(delta.key).slot();
    std::lock_guard lock(replica.keyspace().slot(slot).lock);
    if (!needs_value(replica, delta, now_ms)) continue;
    (void)replica.keyspace().cold_keys()->want(slot, delta.db, delta.key, /*turn=*/nullptr);
  }
}

}  // namespace dyno
