// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/tombstone_digest.h"

#include "engine/replica/record/gone_items.h"

namespace dyno {
namespace {

// Keeps the terms of different kinds of tombstones in tombstones_of() apart.
enum Tombstone : uint64_t {
  kCleared = 1,
  kOtherType,
  kCounterBases,
  kDeadline,
  kTotal,
  kObserved,
  kType,
  kKeyDeadline
};

}  // namespace

Digest tombstones_of(const DigestHash& hash, const KeyRecord& record, std::string_view name,
                     Stamp floor) {
  Digest sum;
  if (!record.awaits_collection) return sum;
  const uint64_t key = hash.key(record.db, name);
  sum += hash.term(key, 0, record.clear, kCleared);
  sum += hash.term(key, 0, record.other_stamp, kOtherType);
  // A replica takes nothing that is older than an expiry, so repair would fetch it again and again.
  if (record.lapsed && record.latest < first_stamp_of(record.deadline_ms)) return sum;
  if (record.gone != nullptr) sum += record.gone->digest();
  if (record.list != nullptr) sum += gone_items_digest(hash, *record.list, floor);
  if (record.counters != nullptr) {
    const Digest bases = record.counters->bases(hash, floor);
    sum += hash.term(key, bases.low, bases.high, kCounterBases);
  }
  if (record.shelved_deadlines != nullptr) {
    sum += record.shelved_deadlines->digest(hash, key, kDeadline);
  }
  return sum;
}

Digest totals_of(const DigestHash& hash, const KeyRecord& record, std::string_view name) {
  Digest sum;
  if (record.counters == nullptr) return sum;
  const uint64_t key = hash.key(record.db, name);
  record.counters->for_each([&](std::string_view element, const SharedCounter& counter) {
    for (const Total& total : counter.totals()) {
      sum += total_term(hash, key + kTotal, hash.element(element), total, nullptr);
    }
    for (const Total& total : counter.observed()) {
      sum += total_term(hash, key + kObserved, hash.element(element), total, nullptr);
    }
  });
  return sum;
}

Digest header_of(const DigestHash& hash, const KeyRecord& record, std::string_view name) {
  const uint64_t key = hash.key(record.db, name);
  const uint64_t type = record.type_stamp == 0 ? 0 : static_cast<uint64_t>(record.type);
  return hash.term(key, type, record.type_stamp, kType) +
         hash.term(key, static_cast<uint64_t>(record.deadline_ms), record.deadline_stamp,
                   kKeyDeadline);
}

}  // namespace dyno
