// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/merge.h"

#include <algorithm>
#include <functional>
#include <mutex>
#include <span>
#include <tuple>
#include <utility>

#include "engine/replica/delta/type_claims.h"
#include "engine/replica/key_merge.h"
#include "engine/replica/log_rewrites.h"
#include "engine/replica/missing_values.h"
#include "engine/replica/plain_counter.h"
#include "engine/replica/plain_field.h"
#include "engine/replica/plain_list.h"
#include "engine/replica/plain_string.h"
#include "engine/replica/record/shared_counter.h"
#include "engine/replica/undo_log.h"

namespace dyno {
namespace {

constexpr std::string_view kFromTheFuture =
    "a stamp lies more than 500 ms in the future of this node's clock";
constexpr std::string_view kOfAnotherKey = "the record of a key has facts of another one";
constexpr std::string_view kCollected = "tombstones of what came later may have been dropped";

// The largest stamp of the deltas.
Stamp latest_stamp(std::span<const Delta> deltas) {
  Stamp latest = 0;
  for (const Delta& delta : deltas) {
    latest = std::max(latest, delta.stamp);
    for (const Fact& fact : delta.facts) {
      latest = std::max({latest, fact.stamp, fact.item.stamp});
    }
  }
  return latest;
}

// Advances the replica's clock to a frame's last stamp, or refuses the frame.
bool follow_clock(Replica& replica, Stamp latest, int64_t unix_ms, MergeOutcome* outcome) {
  if (HybridClock::is_too_far_ahead(latest, unix_ms)) {
    outcome->refused = kFromTheFuture;
    return false;
  }
  if (!replica.faults().no_stamp_raise) replica.clock().advance_to(latest);
  return true;
}

// Adds the facts that the key has taken to its history.
void remember(Replica& replica, const Delta& delta, const KeyMerge& key) {
  auto is_refused = [&](const Fact& fact) { return key.has_refused(fact); };
  if (std::none_of(delta.facts.begin(), delta.facts.end(), is_refused)) {
    return replica.remember(delta);
  }
  Delta learned = delta;
  std::erase_if(learned.facts, is_refused);
  replica.remember(learned);
}

// Merges the deltas of one frame, under the locks of their slots.
struct FrameMerge {
  // The usual frame has one key, for which no client waits and which is in memory. Returns false
  // for any other.
  [[nodiscard]] bool try_one_key();
  void run();
  [[nodiscard]] bool admit();
  void merge_key(const Delta& delta, KeyHash hash);
  // Returns KeyMerge::has_lost_state().
  [[nodiscard]] bool merge_facts(const Delta& delta, KeyHash hash);
  // Comes last: a key that has lost state is logged anew, and a crash must not find the frame on
  // top of its former state.
  void log();

  Replica& replica;
  const std::vector<Delta>& deltas;
  FrameOrigin origin;
  int64_t now_ms;
  std::string_view logged;
  MergeOutcome& outcome;
  std::vector<const Fact*> refused;  // Patches, of `deltas`, in their order.
  LogRewrites rewrites;
};

bool FrameMerge::try_one_key() {
  Keyspace& keyspace = replica.keyspace();
  if (deltas.size() != 1 || is_flush(deltas[0])) return false;
  const KeyHash hash = keyspace.hash(deltas[0].key);
  Slot& slot = keyspace.slot(hash.slot());
  const std::lock_guard lock(slot.lock);
  if (slot.side != nullptr || keyspace.has_chilled()) return false;
  if (!admit()) return true;
  merge_key(deltas[0], hash);
  log();
  return true;
}

void FrameMerge::run() {
  Keyspace& keyspace = replica.keyspace();
  std::vector<SlotIndex> slots;
  bool all = false;
  for (const Delta& delta : deltas) {
    if (!is_flush(delta)) {
      slots.push_back(keyspace.hash(delta.key).slot());
      continue;
    }
    const Flush flush = flush_of(delta);
    // Repair repeats known flushes, for which taking all locks would be a waste.
    all |= !replica.has_flushed(flush);
  }
  auto may_run = [&](const std::vector<SlotIndex>& held) {
    return !keyspace.has_chilled() ||
           !lacks_values(replica, deltas, origin, held, all, now_ms, &outcome);
  };
  auto merge_all = [&] {
    if (std::optional<Flush> joint = all ? joint_flush_of(deltas) : std::nullopt) {
      return replica.flush(std::move(*joint), now_ms);
    }
    for (const Delta& delta : deltas) {
      if (!is_flush(delta)) {
        merge_key(delta, keyspace.hash(delta.key));
      } else if (all) {
        replica.flush(flush_of(delta), now_ms);
        if (deltas.size() > 1) keyspace.sweep().finish();
      }
    }
  };
  auto body = [&] {
    if (!admit()) return;
    merge_all();
    log();
  };
  outcome.lacks_values = !replica.executor().try_under_locks(std::move(slots), all, now_ms,
                                                             std::ref(may_run), std::ref(body));
}

bool FrameMerge::admit() {
  auto is_old = [&](const Delta& delta) { return delta.stamp < replica.collected(); };
  if (origin == FrameOrigin::kKnown && std::any_of(deltas.begin(), deltas.end(), is_old)) {
    outcome.refused = kCollected;
    return false;
  }
  return true;
}

// A refused patch only counts for its key's type. Were it logged, the log might apply it when its
// base has come, and then lack the string that later writes here change.
void FrameMerge::log() {
  if (logged.empty() || replica.log() == nullptr) return;
  if (refused.empty()) {
    replica.log()->append({&logged, 1});
    return rewrites.run(replica, now_ms);
  }
  FrameWriter taken;
  auto next = refused.begin();
  for (const Delta& delta : deltas) {
    for (const Fact& fact : delta.facts) {
      const bool is_refused = next != refused.end() && *next == &fact;
      if (is_refused) ++next;
      const Fact claim{.kind = FactKind::kType, .type = Type::kString, .stamp = fact.stamp};
      taken.add(delta.db, delta.key, is_refused ? claim : fact);
    }
  }
  const std::string_view frame = taken.finish();
  replica.log()->append({&frame, 1});
  rewrites.run(replica, now_ms);
}

void FrameMerge::merge_key(const Delta& delta, KeyHash hash) {
  ReplicaSlot& slot = replica.slot(hash.slot());
  if (!slot.is_adopted) replica.adopt_locked(hash.slot());
  if (!replica.undo_logs().empty()) [[unlikely]]
    UndoLog::tell_all(replica, delta, now_ms);
  replica.counts().applied_facts.fetch_add(1, std::memory_order_relaxed);
  const bool is_write = origin == FrameOrigin::kWrite;
  const bool is_plain = merge_plain_string(replica, delta, hash, is_write, now_ms) ||
                        merge_plain_counter(replica, delta, hash, is_write, now_ms) ||
                        merge_plain_field(replica, delta, hash, is_write, now_ms) ||
                        merge_plain_push(replica, delta, hash, is_write, now_ms);
  if (!is_plain && merge_facts(delta, hash)) {
    replica.log_anew(hash.slot(), delta.db, delta.key, now_ms);
  }
}

bool FrameMerge::merge_facts(const Delta& delta, KeyHash hash) {
  KeyMerge key(replica, delta.db, delta.key, hash, origin, now_ms, &outcome);
  if (replica.faults().observed_by_winner) key.expect(latest_stamp({&delta, 1}));
  if (replica.log() != nullptr && !logged.empty()) {
    for (const Fact& fact : delta.facts) {
      if (fact.kind == FactKind::kPatch) rewrites.note_patch(delta.db, delta.key, fact);
      if (fact.kind == FactKind::kClear && fact.stamp > key.state().record().clear)
        rewrites.note_clear(key.state());
    }
  }
  key.apply(delta.facts);
  key.finish();
  if (replica.history_count() != 0) remember(replica, delta, key);
  for (const Fact& fact : delta.facts) {
    if (key.has_refused(fact)) {
      refused.push_back(&fact);
      // It might fit after a rollback, but the disk does not get it.
      replica.undo_logs().give_up(replica.key_hash(delta.db, delta.key));
    }
    if (fact.kind == FactKind::kPatch) replica.note_patch(fact.stamp);
  }
  return key.has_lost_state();
}

// What has to be known of a key's record before it is merged in parts.
struct Survey {
  std::string refused;
  size_t facts = 0;
  Stamp latest = 0;
  // The facts about the key as a whole, and each type's last claim. They go with the first part:
  // each later rise of the floor would visit all that has been merged.
  Delta header;
};

Survey survey(int db, std::string_view name, std::string_view frame) {
  Survey found{.header = {.db = db, .key = name}};
  TypeClaims claims;
  bool is_of_key = true;
  auto look = [&](const Delta& part) {
    found.facts += part.facts.size();
    found.latest = std::max(found.latest, latest_stamp({&part, 1}));
    for (const Fact& fact : part.facts) {
      claims.note(fact);
      if (fact.kind == FactKind::kClear || fact.kind == FactKind::kOtherType ||
          fact.kind == FactKind::kDeadline) {
        found.header.facts.push_back(fact);
      }
    }
    return is_of_key = !is_flush(part) && part.db == db && part.key == name;
  };
  found.refused = read_frame_in_parts(frame, kPartFacts, std::ref(look));
  if (!is_of_key) found.refused = kOfAnotherKey;
  claims.for_each([&](Type type, Stamp stamp) {
    found.header.facts.push_back({.kind = FactKind::kType, .type = type, .stamp = stamp});
  });
  return found;
}

}  // namespace

std::vector<Delta> join(const std::vector<Delta>& deltas) {
  std::vector<const Delta*> sorted;
  for (const Delta& delta : deltas) sorted.push_back(&delta);
  auto key_of = [](const Delta* delta) {
    return std::tuple(is_flush(*delta), delta->key, delta->db);
  };
  auto is_same = [&](const Delta* a, const Delta* b) {
    return !is_flush(*a) && key_of(a) == key_of(b);
  };
  // Deltas of one key keep their order, since patches build on each other.
  std::sort(sorted.begin(), sorted.end(), [&](const Delta* a, const Delta* b) {
    return std::pair(key_of(a), a) < std::pair(key_of(b), b);
  });
  if (std::adjacent_find(sorted.begin(), sorted.end(), is_same) == sorted.end()) return {};
  std::vector<Delta> joined;
  for (const Delta* delta : sorted) {
    if (joined.empty() || !is_same(&joined.back(), delta)) {
      joined.push_back(*delta);
    } else {
      std::vector<Fact>& facts = joined.back().facts;
      facts.insert(facts.end(), delta->facts.begin(), delta->facts.end());
    }
  }
  return joined;
}

bool has_too_many_actors(const Delta& delta) {
  constexpr size_t kMost = SharedCounter::kActorsMax;
  if (delta.facts.size() <= kMost) return false;
  using CounterName = std::pair<Type, std::string_view>;
  std::vector<std::pair<CounterName, Actor>> actors;
  for (const Fact& fact : delta.facts) {
    if (fact.kind != FactKind::kTotal) continue;
    actors.push_back({{fact.type, fact.element}, fact.total.actor});
  }
  std::sort(actors.begin(), actors.end());
  actors.erase(std::unique(actors.begin(), actors.end()), actors.end());
  for (size_t i = kMost; i < actors.size(); ++i) {
    if (actors[i].first == actors[i - kMost].first) return true;
  }
  return false;
}

MergeOutcome merge(Replica& replica, const std::vector<Delta>& deltas, FrameOrigin origin,
                   int64_t unix_ms, std::string_view logged, int64_t as_of_ms) {
  MergeOutcome outcome;
  if (!follow_clock(replica, latest_stamp(deltas), unix_ms, &outcome)) return outcome;
  const int64_t now_ms = std::min(replica.clock().now_ms(unix_ms), as_of_ms);
  const std::vector<Delta> joined = deltas.size() < 2 ? std::vector<Delta>() : join(deltas);
  FrameMerge frame{replica, joined.empty() ? deltas : joined, origin, now_ms, logged, outcome};
  if (!frame.try_one_key()) frame.run();
  return outcome;
}

MergeOutcome merge(Replica& replica, std::string_view frame, FrameOrigin origin, int64_t unix_ms) {
  std::vector<Delta> deltas;
  std::string refused = read_frame(frame, &deltas);
  if (refused.empty()) return merge(replica, deltas, origin, unix_ms);
  MergeOutcome outcome;
  outcome.refused = std::move(refused);
  return outcome;
}

std::string merge_stored(Replica& replica, int db, std::string_view name, std::string_view frame,
                         int64_t unix_ms, size_t part_facts) {
  auto merge_whole = [&] { return merge(replica, frame, FrameOrigin::kState, unix_ms).refused; };
  if (frame.size() <= part_facts) return merge_whole();
  Survey found = survey(db, name, frame);
  if (!found.refused.empty()) return found.refused;
  if (found.facts <= part_facts) return merge_whole();
  MergeOutcome outcome;
  if (!follow_clock(replica, found.latest, unix_ms, &outcome)) return outcome.refused;
  const KeyHash hash = replica.keyspace().hash(name);
  const int64_t now_ms = replica.clock().now_ms(unix_ms);
  const std::vector<Delta> none;
  FrameMerge parts{replica, none, FrameOrigin::kState, now_ms, {}, outcome};
  bool has_lost_state = false;
  auto merge_part = [&](const Delta& part) {
    std::vector<Fact>& first = found.header.facts;
    const bool is_first = !first.empty();
    if (is_first) first.insert(first.end(), part.facts.begin(), part.facts.end());
    has_lost_state |= parts.merge_facts(is_first ? found.header : part, hash);
    first.clear();
    return true;
  };
  // A key that is here already may be cold.
  auto is_new = [&](const auto&) {
    return replica.keyspace().find_word(hash, db, name) == nullptr;
  };
  auto body = [&] {
    if (!replica.slot(hash.slot()).is_adopted) replica.adopt_locked(hash.slot());
    DYNO_CHECK(read_frame_in_parts(frame, part_facts, std::ref(merge_part)).empty());
    // Not earlier: the log would replace the whole with a part.
    if (has_lost_state) replica.log_anew(hash.slot(), db, name, now_ms);
  };
  const bool has_run = replica.executor().try_under_locks({hash.slot()}, /*all=*/false, now_ms,
                                                          std::ref(is_new), std::ref(body));
  return has_run ? std::string() : merge_whole();
}

}  // namespace dyno
