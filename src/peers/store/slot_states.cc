// SPDX-License-Identifier: Apache-2.0
#include "src/peers/store/slot_states.h"

#include <xxhash.h>
#include <algorithm>
#include <array>
#include <mutex>

#include "engine/base/prefetch.h"
#include "engine/keyspace/cold_keys.h"
#include "engine/replica/key_state.h"
#include "engine/replica/missing_values.h"

namespace dyno {
namespace {

// When a value is on disk, how many of the following keys have theirs read ahead.
constexpr size_t kKeysAskedAhead = 64;
constexpr uint32_t kPageKeys = 4096;
// While the index of a slot is being built, each page is empty, and the next begins one hash later.
// So no link waits, and no answer is late. The first page with keys makes up for these hashes.
constexpr uint64_t kEmptyPagesMax = uint64_t{1} << 24;

// What a digest may visit: keys with tombstones in a slot, and tombstones_to_visit() of a key.
constexpr size_t kDeadKeysMax = 50'000;
constexpr size_t kDeadElementsMax = 1'000'000;
// And all keys of a slot in which a range ends.
constexpr size_t kSplitKeysMax = 50'000;

// Stands for the flushes of a group among the hashes of keys: repair treats them like a key.
uint64_t flush_hash(const Replica& replica, int group) {
  return replica.hash().item({.head = true, .stamp = static_cast<Stamp>(group) + 1});
}

// The sum over a key's facts, so that their order does not matter.
Version facts_version(Replica& replica, int db, std::string_view name, int64_t unix_ms) {
  FrameWriter whole;
  export_key(replica, db, name, unix_ms, &whole);
  Version sum;
  std::vector<Delta> deltas;
  if (whole.empty() || !read_frame(whole.finish(), &deltas).empty()) return sum;
  for (const Delta& delta : deltas) {
    for (const Fact& fact : delta.facts) {
      FrameWriter one;
      one.add(db, delta.key, fact);
      std::string_view bytes = one.finish();
      XXH128_hash_t hash = XXH3_128bits(bytes.data(), bytes.size());
      sum += {hash.low64, hash.high64};
    }
  }
  return sum;
}

// Finds the keys of a slot that have a listed hash, and a token in the range. The slot is locked.
class ListedKeyFinder {
 public:
  ListedKeyFinder(Replica& replica, SlotIndex slot, const KeyIndex& index, TokenRange range)
      : replica_(replica),
        slot_(slot),
        index_(index),
        range_(range),
        is_whole_(range.covers(tokens_of(slot))) {}

  // Hint: the values of so many keys are about to be read. They lie all over memory.
  void expect(size_t keys) const {
    constexpr size_t kCachedKeys = 1024;
    const EntryTable& table = replica_.keyspace().slot(slot_).table;
    if (table.size() > std::min(2 * keys, kCachedKeys)) return;
    table.for_each([](uint64_t* word) {
      prefetch_lines(EntryTable::node(*word), 2);
      return true;
    });
  }
  // Valid until the next call.
  [[nodiscard]] std::vector<NamedKey>& find(uint64_t hash) {
    size_t count = 0;
    for (const IndexedKey& indexed : index_.find(hash)) {
      const std::optional<ReplicaSlot::KeyName> key = name_of(indexed);
      if (!key || !(is_whole_ || range_.contains(replica_.keyspace().hash(key->name).token))) {
        continue;
      }
      if (count == keys_.size()) keys_.emplace_back();
      keys_[count].db = key->db;
      keys_[count++].name = key->name;
    }
    keys_.resize(count);
    return keys_;
  }

 private:
  [[nodiscard]] std::optional<ReplicaSlot::KeyName> name_of(const IndexedKey& indexed) const {
    const uint64_t word = replica_.slot(slot_).find(indexed.key_hash);
    if (word == 0) return std::nullopt;
    std::optional<ReplicaSlot::KeyName> found = ReplicaSlot::key_name(word);
    if (!found) found = index_.name_of(indexed);
    if (found) return found;
    (void)replica_.keyspace().slot(slot_).table.scan(indexed.position, 1, [&](uint64_t* each) {
      const Entry* entry = EntryTable::node(*each);
      if (found || replica_.key_hash(entry->db(), entry->key()) != indexed.key_hash) return;
      found = {entry->db(), entry->key()};
    });
    return found;
  }

  Replica& replica_;
  const SlotIndex slot_;
  const KeyIndex& index_;
  const TokenRange range_;
  const bool is_whole_;
  std::vector<NamedKey> keys_;  // Keeps the memory of a name.
};

}  // namespace

// Equal to no other, here or on another node.
Version SlotStates::unique_version() {
  const std::array<int64_t, 3> parts = {context_.self(), context_.unix_ms(), ++unique_versions_};
  const XXH128_hash_t hash = XXH3_128bits(parts.data(), sizeof parts);
  return {hash.low64, hash.high64};
}

Version SlotStates::dead_version(SlotIndex slot, int db, std::string_view name) {
  // A key that awaits collection may have been overwritten as a whole since.
  const uint64_t word = replica_.word_of(slot, db, name);
  if (!ReplicaSlot::awaits_collection(word)) return {};
  if (ReplicaSlot::is_record(word) &&
      tombstones_to_visit(*ReplicaSlot::record(word)) > kDeadElementsMax) {
    return unique_version();
  }
  if (const std::optional<Digest> tombstones = tombstones_version(replica_, db, name)) {
    return version_of(*tombstones);
  }
  // The facts of a string include its value, which may be on disk.
  const Keyspace& keyspace = replica_.keyspace();
  if (keyspace.is_cold(keyspace.hash(name), db, name)) return unique_version();
  return facts_version(replica_, db, name, context_.unix_ms());
}

Version SlotStates::listed_version(SlotIndex slot, std::span<const NamedKey> keys) {
  Version version;
  for (const NamedKey& key : keys) {
    version += version_of(key_version(replica_, key.db, key.name));
    version += dead_version(slot, key.db, key.name);
  }
  return version;
}

std::vector<KeyDigest> SlotStates::flushes_of(TokenRange range) const {
  std::vector<KeyDigest> flushes;
  for (const int group : kFlushGroups) {
    const std::vector<int> flushed = replica_.flushes().flushed_in(group, range);
    if (flushed.empty()) continue;
    KeyDigest& sum = flushes.emplace_back(KeyDigest{flush_hash(replica_, group), {}});
    for (const int db : flushed) {
      for (const auto& [tokens, stamp] : replica_.flushes().pieces(db, range)) {
        const uint64_t ends = uint64_t{tokens.first} << 32 | tokens.last;
        sum.version += version_of(replica_.hash().term(flush_hash(replica_, db), ends, stamp));
      }
    }
  }
  return flushes;
}

size_t SlotStates::tombstone_keys(SlotIndex slot) {
  if (taken_.is_taken(slot)) return 0;
  std::lock_guard lock(replica_.keyspace().slot(slot).lock);
  return replica_.slot(slot).awaiting.size();
}

SlotDigest SlotStates::digest(SlotIndex slot, TokenRange range, bool live_only) {
  if (!indexes_.empty()) indexes_.drop_unused(context_.unix_ms());
  // It is compared again later, like any slot that differs because it is being written.
  if (taken_.is_taken(slot)) return {.live = unique_version()};
  const std::lock_guard lock(replica_.keyspace().slot(slot).lock);
  const ReplicaSlot& state = replica_.slot(slot);
  const bool is_whole = range.covers(tokens_of(slot));
  const auto counts = [&](std::string_view name) {
    return is_whole || range.contains(replica_.keyspace().hash(name).token);
  };
  SlotDigest sum;
  if (is_whole) {
    sum.live = version_of(state.digest);
  } else if (state.keys().size() > kSplitKeysMax) {
    sum.live = unique_version();
  } else {
    for_each_replicated_key(replica_, slot, [&](int db, std::string_view name) {
      if (counts(name)) sum.live += version_of(key_version(replica_, db, name));
    });
  }
  if (live_only) return sum;
  // A peer that lacks the same key must get a list, which tells it of the damage.
  if (is_damaged(slot)) return {sum.live, unique_version()};
  // The first slot stands for the flushes of the range: they are passed on even if no key differs.
  if (slot == slot_of(range.first)) {
    for (const KeyDigest& flush : flushes_of(range)) sum.dead += flush.version;
  }
  if (state.awaiting.size() > kDeadKeysMax) return {sum.live, unique_version()};
  std::vector<uint64_t> awaiting = state.awaiting;
  ReplicaSlot::drop_repeats(&awaiting);
  for (uint64_t key_hash : awaiting) {
    const auto key = ReplicaSlot::key_name(state.find(key_hash));
    if (key && counts(key->name)) sum.dead += dead_version(slot, key->db, std::string(key->name));
  }
  return sum;
}

uint64_t SlotStates::list(SlotIndex slot, TokenRange range, ListPage page,
                          std::vector<KeyDigest>* keys) {
  const std::lock_guard lock(replica_.keyspace().slot(slot).lock);
  const int64_t now_ms = context_.unix_ms();
  if (page.first_hash == 0) indexes_.renew(slot, now_ms);
  const bool takes_pages = page.keys_max != ListPage().keys_max;
  if (page.first_hash < kEmptyPagesMax) {
    while (!indexes_.prepare(slot, now_ms)) {
      if (takes_pages && page.first_hash + 1 < kEmptyPagesMax) return page.first_hash + 1;
    }
    page.first_hash = 0;
  }
  if (takes_pages) page.keys_max = std::clamp(page.keys_max, 1U, kPageKeys);
  const KeyIndex& index = indexes_.of(slot, now_ms);
  ListedKeyFinder finder(replica_, slot, index, range);
  keys->reserve(keys->size() + std::min<size_t>(index.size(), page.keys_max));
  std::optional<uint64_t> hash = index.first_from(page.first_hash);
  for (uint32_t count = 0; hash && (count < page.keys_max || *hash < kEmptyPagesMax); ++count) {
    const std::vector<NamedKey>& found = finder.find(*hash);
    if (!found.empty()) keys->push_back({*hash, listed_version(slot, found)});
    hash = *hash == UINT64_MAX ? std::nullopt : index.first_from(*hash + 1);
  }
  const uint64_t next = hash.value_or(0);
  for (const KeyDigest& flush : flushes_of(range)) {
    if (flush.hash >= page.first_hash && (next == 0 || flush.hash < next)) keys->push_back(flush);
  }
  return next;
}

bool SlotStates::prepare_list(SlotIndex slot, bool begins) {
  const std::lock_guard lock(replica_.keyspace().slot(slot).lock);
  if (begins) indexes_.renew(slot, context_.unix_ms());
  return indexes_.prepare(slot, context_.unix_ms());
}

void SlotStates::list_same(SlotIndex slot, TokenRange range, bool is_first_page,
                           std::span<const ListedKey> others, std::vector<KeyDigest>* keys) {
  const std::lock_guard lock(replica_.keyspace().slot(slot).lock);
  if (is_first_page && !SlotWalk::is_long(replica_, slot)) indexes_.renew(slot, context_.unix_ms());
  *keys = flushes_of(range);
  if (others.empty() || replica_.slot(slot).keys().size() == 0) return;
  ListedKeyFinder finder(replica_, slot, indexes_.of(slot, context_.unix_ms()), range);
  ColdKeys* cold = replica_.keyspace().cold_keys();
  const auto is_wanted = [&](const NamedKey& key) {
    return cold != nullptr &&
           cold->unreadable().state_of(slot, key.db, key.name) == UnreadableKeys::State::kReplacing;
  };
  for (const ListedKey& other : others) {
    const std::vector<NamedKey>& found = finder.find(other.hash);
    if (found.empty()) continue;
    keys->push_back(
        {other.hash, listed_version(slot, found), std::ranges::any_of(found, is_wanted)});
  }
}

void SlotStates::ask_ahead_for_export(SlotIndex slot, TokenRange range,
                                      std::span<const uint64_t> hashes) {
  if (!replica_.keyspace().has_chilled() || taken_.is_taken(slot)) return;
  const std::lock_guard lock(replica_.keyspace().slot(slot).lock);
  ListedKeyFinder finder(replica_, slot, indexes_.of(slot, context_.unix_ms()), range);
  for (const uint64_t hash : hashes) {
    for (const NamedKey& key : finder.find(hash)) {
      ask_for_part(replica_, key.db, key.name, {});
    }
  }
}

size_t SlotStates::export_hashes(SlotIndex slot, TokenRange range, std::span<const uint64_t> hashes,
                                 size_t bytes_max, std::string* part, std::string* frames) {
  std::lock_guard lock(replica_.keyspace().slot(slot).lock);
  const int64_t unix_ms = context_.unix_ms();
  ListedKeyFinder finder(replica_, slot, indexes_.of(slot, unix_ms), range);
  finder.expect(hashes.size());
  std::array<uint64_t, kFlushGroups.size()> flushes{};
  std::ranges::transform(kFlushGroups, flushes.begin(),
                         [this](int group) { return flush_hash(replica_, group); });
  auto is_in_parts = [&](std::span<const NamedKey> keys) {
    return part != nullptr && keys.size() == 1;
  };
  auto ask_for = [&](std::span<const NamedKey> keys, std::string_view place) {
    if (is_in_parts(keys)) return ask_for_part(replica_, keys[0].db, keys[0].name, place);
    const auto lacks = [&](const NamedKey& key) { return lacks_value(replica_, key.db, key.name); };
    // Asks for all that are lacking.
    return std::ranges::count_if(keys, lacks) == 0 ? Presence::kThere : Presence::kComing;
  };
  ColdKeys* cold = replica_.keyspace().cold_keys();
  const auto is_lost = [&](const NamedKey& key) {
    return cold != nullptr && !cold->lost().empty() && cold->lost().contains(slot, key.name);
  };
  FrameWriter frame;
  size_t answered = 0;
  for (uint64_t hash : hashes) {
    if (answered > 0 && frames->size() >= bytes_max) break;
    std::vector<NamedKey>& keys = finder.find(hash);
    // A fragment would make a peer that cannot read its own copy drop that.
    std::erase_if(keys, is_lost);
    const Presence presence = ask_for(keys, part == nullptr ? std::string_view() : *part);
    if (presence == Presence::kUnreadable) {
      ++omissions_;
      keys.clear();
    } else if (presence == Presence::kComing) {
      for (uint64_t next :
           hashes.subspan(answered + 1, std::min(hashes.size() - answered - 1, kKeysAskedAhead))) {
        ask_for(finder.find(next), {});
      }
      break;
    }
    if (const auto flush = std::ranges::find(flushes, hash); flush != flushes.end()) {
      const int group = kFlushGroups[static_cast<size_t>(flush - flushes.begin())];
      for (const int db : replica_.flushes().flushed_in(group)) {
        FrameWriter alone;
        export_flushes(replica_, db, &alone);
        if (!alone.empty()) frames->append(alone.finish());
      }
    }
    if (is_in_parts(keys)) {
      const size_t room = bytes_max - std::min(bytes_max, frames->size());
      export_part(replica_, keys[0].db, keys[0].name, unix_ms, room, part, &frame);
    } else {
      if (part != nullptr) part->clear();
      for (const NamedKey& key : keys) {
        export_key(replica_, key.db, key.name, unix_ms, &frame);
      }
    }
    if (!frame.empty()) frames->append(frame.finish());
    frame.clear();
    if (part != nullptr && !part->empty()) break;
    ++answered;
  }
  return answered;
}

bool SlotStates::is_damaged(SlotIndex slot) {
  ColdKeys* cold = replica_.keyspace().cold_keys();
  // In the order in which another thread moves a key from one to the other.
  return cold != nullptr && (cold->unreadable().has_broken(slot) || cold->lost().has_any(slot));
}

}  // namespace dyno
