// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/plain_list.h"

#include "engine/execution/live_key.h"
#include "engine/replica/key_state.h"
#include "engine/types/list/list.h"

namespace dyno {

PlainList::PlainList(Replica& replica, SlotIndex slot, int db, std::string_view name)
    : replica_(replica),
      slot_(replica.slot(slot)),
      hash_(replica.key_hash(db, name)),
      shared_hash_(replica.hash().key(db, name)),
      brief_(slot_.find_brief(hash_)),
      edit_(brief_, Type::kList) {
  if (!edit_.is_plain(0) || slot_.history(hash_) != nullptr || replica.faults().no_shortcuts)
    return;
  const size_t size = edit_.pushable_size();
  if (edit_.keeps_digest() || size < KeyState::kFewElements) size_ = size;
}

void PlainList::push(const ItemId& id) {
  const DigestHash& hash = replica_.hash();
  const Digest term = hash.term(shared_hash_, hash.item(id), id.stamp);
  slot_.digest += term;
  const BriefRecord* brief = edit_.push(id, term);
  if (brief != brief_) slot_.set(hash_, ReplicaSlot::word(brief));
}

bool merge_plain_push(Replica& replica, const Delta& delta, KeyHash hash, bool is_write,
                      int64_t now_ms) {
  if (delta.facts.size() != 1) return false;
  const Fact& fact = delta.facts.front();
  if (fact.kind != FactKind::kItem || fact.item.stamp != fact.stamp) return false;
  PlainList state(replica, hash.slot(), delta.db, delta.key);
  if (!state.is_plain(now_ms) || fact.stamp <= state.latest()) return false;
  LiveKey live(replica.executor(), delta.db, delta.key, hash, INT64_MIN);
  Key& key = live.key();
  if (!key.is(Type::kList) || key.is_cold()) return false;
  live.context().now_ms = now_ms;
  if (is_write) key.touch();
  List(key).push(fact.item.head ? ListEnd::kHead : ListEnd::kTail, fact.value);
  state.push(fact.item);
  key.changed();
  return true;
}

}  // namespace dyno
