// SPDX-License-Identifier: Apache-2.0
#include "engine/keyspace/read_sample.h"

#include <utility>

#include "engine/base/bit_mix.h"
#include "engine/keyspace/access_clock.h"
#include "engine/keyspace/keyspace.h"

namespace dyno {
namespace {

struct Sample {
  std::vector<ReadSample::Read> reads;
  uint64_t seen = 0;
  uint64_t draws = 0;
};
thread_local Sample sample;

}  // namespace

void ReadSample::add(int db, std::string_view name, uint32_t counter) {
  if (name.size() > kNameBytesMax) return;
  uint64_t place = sample.seen++;
  if (place < room) {
    sample.reads.emplace_back();
  } else if (place = split_mix(&sample.draws) % sample.seen; place >= room) {
    return;
  }
  Read& read = sample.reads[place];
  read.db = static_cast<DatabaseIndex>(db);
  read.counter = static_cast<uint8_t>(counter);
  read.name = name;
}

std::vector<ReadSample::Read> ReadSample::renew(size_t reads_max) {
  room = reads_max;
  sample.seen = 0;
  return std::exchange(sample.reads, {});
}

void ReadSample::apply(Keyspace& keyspace, const Limits& limits, int db, std::string_view name,
                       uint32_t counter, int64_t now_ms) {
  const KeyHash hash = keyspace.hash(name);
  const auto lock = keyspace.slot(hash.slot()).lock.guard_soon();
  if (!lock) return;
  const uint64_t* word = keyspace.find_word(hash, db, name);
  if (word == nullptr) return;
  Entry* entry = EntryTable::node(*word);
  if (!limits.policy_is_lfu()) {
    set_idle_seconds(entry, 0, now_ms);
  } else if (counter > lfu_counter(entry, limits, now_ms)) {
    set_lfu_counter(entry, counter, now_ms);
  }
}

}  // namespace dyno
