// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/plain_string.h"

#include "engine/execution/live_key.h"
#include "engine/replica/delta/plain_set.h"
#include "engine/types/string/string.h"

namespace dyno {

PlainString::PlainString(Replica& replica, SlotIndex slot, int db, std::string_view name)
    : replica_(replica),
      slot_(replica.slot(slot)),
      hash_(replica.key_hash(db, name)),
      shared_hash_(replica.hash().key(db, name)),
      found_(slot_.find_with_notes(hash_)) {}

bool PlainString::is_plain() const {
  const bool is_stamp = ReplicaSlot::is_inline(found_.word) && !found_.has_notes();
  return (found_.word == 0 || is_stamp) && slot_.history(hash_) == nullptr &&
         !replica_.faults().no_shortcuts;
}

Digest PlainString::digest() const {
  if (found_.word == 0) return {};
  const DigestHash& hash = replica_.hash();
  const Digest value = hash.term(shared_hash_, hash.element({}), stamp());
  if (!is_timed() || replica_.faults().digest_without_deadlines) return value;
  return value + hash.term(shared_hash_, DigestHash::kDeadlinePart, stamp());
}

void PlainString::set(Stamp stamp, bool is_timed) {
  slot_.digest -= digest();
  found_.word = is_timed ? stamp | InlineRecord::kTimedMark : stamp;
  slot_.digest += digest();
  slot_.set(hash_, found_.word);
}

bool merge_plain_string(Replica& replica, const Delta& delta, KeyHash hash, bool is_write,
                        int64_t now_ms) {
  if (!is_plain_set(delta) || delta.stamp < replica.flushed(delta.db, delta.key)) return false;
  const Fact& value = delta.facts[1];
  const bool is_timed = delta.facts.back().kind == FactKind::kDeadline;
  const int64_t deadline_ms = delta.facts.back().number;
  if (is_timed && deadline_ms <= now_ms) return false;
  PlainString state(replica, hash.slot(), delta.db, delta.key);
  if (!state.is_plain() || state.stamp() >= delta.stamp) return false;
  LiveKey live(replica.executor(), delta.db, delta.key, hash, INT64_MIN);
  Key& key = live.key();
  if (key.exists() && key.is_cold()) return false;
  if (state.is_timed() && key.deadline() <= now_ms) return false;

  if (is_write && state.stamp() > value.prev) {
    replica.conflict(delta.key, Type::kString, state.stamp());
  }
  live.context().now_ms = now_ms;
  if (is_write) key.touch();
  using Kind = DeadlineChange::Kind;
  String(key).assign(value.value, {is_timed ? Kind::kAt : Kind::kNone, deadline_ms});
  state.set(delta.stamp, is_timed);
  key.changed();
  return true;
}

}  // namespace dyno
