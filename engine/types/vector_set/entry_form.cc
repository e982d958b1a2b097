// SPDX-License-Identifier: Apache-2.0
#include "engine/types/vector_set/entry_form.h"

#include <atomic>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <tuple>

#include "engine/base/system_clock.h"
#include "engine/types/vector_set/linker.h"
#include "engine/types/vector_set/parts.h"
#include "engine/types/vector_set/rdb_form.h"

namespace dyno::vector_set {
namespace {

Entry* entry_of(int db, std::string_view name, bool has_deadline, std::unique_ptr<VectorSet> set) {
  Entry* entry = Entry::make(kVectorSet, Encoding::kLarge, db, name, has_deadline, sizeof(void*));
  entry->set_large(set.release());
  return entry;
}

void destroy(Entry* entry) {
  delete &set_in(entry);
}

bool destroy_some(Entry* entry, size_t budget) {
  if (!set_in(entry).destroy_some(budget)) return false;
  destroy(entry);
  return true;
}

Entry* copy(const Entry* entry, int db, std::string_view name) {
  Entry* fresh = entry_of(db, name, entry->has_deadline(), set_in(entry).copy());
  if (entry->has_deadline()) fresh->set_deadline(entry->deadline());
  return fresh;
}

void record(Key& key) {
  for (const Element& element : set_in(key.entry()).elements()) record_element(key, element);
  if (key.deadline() >= 0) key.record(EffectKind::kDeadline, {}, {}, key.deadline());
  ask_for_links(key);
}

OwnedEntry load(std::string_view* bytes, uint64_t string_bytes_max) {
  std::unique_ptr<VectorSet> set = load_set(bytes, string_bytes_max);
  return OwnedEntry(set != nullptr ? entry_of(0, {}, false, std::move(set)) : nullptr);
}

// The keys that may have waiting elements. They are only hints, and are looked up anew. Its mutex
// is taken after a slot's lock.
class UnlinkedKeys {
 public:
  using Name = std::tuple<uint32_t, int, std::string>;  // With the slot and the database.

  [[nodiscard]] bool empty() const { return is_empty_.load(std::memory_order_relaxed); }
  void add(Name name) {
    const std::lock_guard lock(mutex_);
    names_.insert(std::move(name));
    is_empty_.store(false, std::memory_order_relaxed);
  }
  void erase(const Name& name) {
    const std::lock_guard lock(mutex_);
    names_.erase(name);
    is_empty_.store(names_.empty(), std::memory_order_relaxed);
  }
  [[nodiscard]] std::optional<Name> first_in(uint32_t begin_slot, uint32_t end_slot) {
    const std::lock_guard lock(mutex_);
    const auto found = names_.lower_bound({begin_slot, 0, {}});
    if (found == names_.end() || std::get<0>(*found) >= end_slot) return std::nullopt;
    return *found;
  }

 private:
  std::atomic<bool> is_empty_{true};
  std::mutex mutex_;
  std::set<Name> names_;
};

UnlinkedKeys unlinked_keys;

}  // namespace

const ValueOps kValueOps = {
    .length = [](const Entry* entry) { return set_in(entry).size(); },
    .value_bytes = [](const Entry*) { return sizeof(void*); },
    .destroy = destroy,
    .destroy_some = destroy_some,
    .copy = copy,
    .encoding_name = [](const Entry*) { return std::string_view("raw"); },
    .memory_bytes =
        [](const Entry* entry, size_t) {
          return memory::usable_bytes(entry) + set_in(entry).memory_bytes();
        },
    .record = record,
};

const RdbOps kRdbOps = {
    .module = kModuleName,
    .save = [](const Entry* entry, std::string* out) { return save_set(set_in(entry), out); },
    .load = load,
    .save_exactly = [](const Entry* entry,
                       std::string* out) { save_set_briefly(set_in(entry), out); },
};

void store_set(Key& key, std::unique_ptr<VectorSet> set) {
  key.put(entry_of(key.db(), key.name(), false, std::move(set)));
}

void erase_element(Key& key, const Element& element) {
  VectorSet& set = set_in(key.entry());
  set.erase(element);
  if (!set.is_sparse()) return;
  key.entry()->set_large(set.copy().release());
  delete &set;
}

void ask_for_links(const Key& key) {
  if (!set_in(key.entry()).has_waiting()) return;
  unlinked_keys.add({key.context().hash(key.name()).slot(), key.db(), std::string(key.name())});
}

bool link_waiting(Keyspace& keyspace, uint32_t begin_slot, uint32_t end_slot, int64_t budget_us) {
  if (unlinked_keys.empty()) return false;
  const int64_t end_us = monotonic_us() + budget_us;
  while (const auto unlinked = unlinked_keys.first_in(begin_slot, end_slot)) {
    const auto& [slot, db, name] = *unlinked;
    const SlotLock::Guard lock = keyspace.slot(static_cast<SlotIndex>(slot)).lock.guard_soon();
    if (!lock) return true;
    const uint64_t* word = keyspace.find_word(keyspace.hash(name), db, name);
    const Entry* entry = word == nullptr ? nullptr : EntryTable::node(*word);
    const bool is_set =
        entry != nullptr && entry->type() == kVectorSet && entry->encoding() == Encoding::kLarge;
    if (!is_set || !set_in(entry).link_next()) unlinked_keys.erase(*unlinked);
    if (monotonic_us() >= end_us) return true;
  }
  return false;
}

}  // namespace dyno::vector_set
