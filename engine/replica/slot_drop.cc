// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/slot_drop.h"

#include <algorithm>
#include <vector>

#include "engine/replica/delta/delta.h"
#include "engine/replica/delta/frame_cut.h"
#include "engine/replica/key_export.h"
#include "engine/replica/missing_values.h"
#include "protocol/check.h"

namespace dyno {

void keep_later(std::string_view frame, Stamp limit, Stamp flushed, std::string* later) {
  FrameWriter writer;
  bool has_later = false;
  auto keep = [&](const Delta& delta) {
    for (const Fact& fact : delta.facts) {
      // An observed total has the stamp of the total, not that of the write that observed it.
      const bool is_observed = fact.kind == FactKind::kObserved;
      has_later |= (is_observed ? flushed : fact.stamp) > limit;
      if (is_observed || fact.stamp > limit) writer.add(delta.db, delta.key, fact);
    }
    return true;
  };
  DYNO_CHECK(read_frame_in_parts(frame, kPartFacts, std::ref(keep)).empty());
  if (has_later) cut_frame(writer.finish(), [&](std::string_view part) { *later += part; });
}

void ask_for_later(Replica& replica, SlotIndex index, Stamp limit) {
  if (replica.slot(index).is_all_before(limit + 1)) return;
  for (const NamedKey& key : replicated_keys(replica, index, -1)) {
    if (replica.latest_of(index, key.db, key.name) > limit)
      (void)lacks_value(replica, key.db, key.name);
  }
}

Stamp SlotDrop::flush_of_counters(Replica& replica, const NamedKey& key) const {
  return replica.has_counters(index_, key.db, key.name) ? replica.flushed(key.db, key.name) : 0;
}

Stamp SlotDrop::limit_of_key(std::string_view frame, Stamp flushed) const {
  if (!limit_of_) return limit_;
  Stamp limit = limit_of_({.kind = FactKind::kFlush, .stamp = flushed});
  auto lower = [&](const Delta& delta) {
    for (const Fact& fact : delta.facts) {
      if (fact.kind != FactKind::kObserved) limit = std::min(limit, limit_of_(fact));
    }
    return true;
  };
  DYNO_CHECK(read_frame_in_parts(frame, kPartFacts, std::ref(lower)).empty());
  return limit;
}

void SlotDrop::drop_some(Replica& replica) {
  std::vector<NamedKey> keys;
  walk_.step(replica, [&](int db, std::string_view name) {
    keys.push_back({db, std::string(name)});
  });
  for (const NamedKey& key : keys) {
    const Stamp latest = replica.latest_of(index_, key.db, key.name);
    if (std::max(latest, flush_of_counters(replica, key)) > limit_) continue;
    replica.forget_key(index_, key.db, key.name);
  }
}

bool SlotDrop::save(Replica& replica, int64_t unix_ms) {
  if (!walk_.has_ended() && SlotWalk::is_long(replica, index_)) {
    drop_some(replica);
    return false;
  }
  auto earlier = std::exchange(saved_, {});
  const std::vector<NamedKey> keys = replicated_keys(replica, index_, -1);
  key_count_ = keys.size();
  bool has_all = true;
  for (const NamedKey& key : keys) {
    Saved now{.latest = replica.latest_of(index_, key.db, key.name)};
    const Stamp flushed = flush_of_counters(replica, key);
    if (std::max(now.latest, flushed) <= limit_) continue;
    now.version = key_version(replica, key.db, key.name);
    auto old = earlier.extract({key.db, key.name});
    if (old && old.mapped().latest == now.latest && old.mapped().version == now.version) {
      saved_.insert(std::move(old));
    } else if (lacks_value(replica, key.db, key.name)) {
      has_all = false;
    } else {
      FrameWriter state;
      export_key(replica, key.db, key.name, unix_ms, &state);
      if (!state.empty()) {
        const std::string_view frame = state.finish();
        keep_later(frame, limit_of_key(frame, flushed), flushed, &now.frame);
      }
      saved_.emplace(std::pair(key.db, key.name), std::move(now));
    }
  }
  return has_all;
}

size_t SlotDrop::drop(Replica& replica, std::string* later) {
  Keyspace& keyspace = replica.keyspace();
  keyspace.flush_slot(keyspace.slot(index_), -1);
  replica.forget_slot(index_);
  for (; !saved_.empty(); saved_.erase(saved_.begin())) later->append(saved_.begin()->second.frame);
  return key_count_;
}

}  // namespace dyno
