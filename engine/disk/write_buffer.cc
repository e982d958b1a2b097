// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/write_buffer.h"

#include <functional>
#include <optional>
#include <utility>

namespace dyno {
namespace {

uint32_t hash_of(std::string_view key) {
  return static_cast<uint32_t>(std::hash<std::string_view>()(key));
}

}  // namespace

bool WriteBuffer::add(std::string changes) {
  changes.shrink_to_fit();
  text_bytes_ += sizeof(std::string) + changes.size();
  std::string_view rest = texts_.emplace_back(std::move(changes));
  while (!rest.empty()) {
    const char* const first = rest.data();
    const std::optional<Change> change = Change::take(&rest);
    if (!change) return false;
    uint32_t& last = last_[index_of(RecordKey::read(change->key).slot)];
    links_.push_back({first, last, hash_of(change->key)});
    last = static_cast<uint32_t>(links_.size() - 1);
  }
  return true;
}

void WriteBuffer::find(SlotIndex slot, std::vector<Change>* changes) const {
  // They lie far apart, so all are fetched before the first is read.
  size_t count = 0;
  for (uint32_t at = last_[index_of(slot)]; at != kNone; at = links_[at].before, ++count) {
    __builtin_prefetch(links_[at].change);
    __builtin_prefetch(links_[at].change + 64);
  }
  changes->resize(changes->size() + count);
  auto place = changes->end();
  for (uint32_t at = last_[index_of(slot)]; at != kNone; at = links_[at].before) {
    *--place = Change::at(links_[at].change);
  }
}

void WriteBuffer::find(std::string_view key, std::vector<Change>* changes) const {
  const auto others = static_cast<ptrdiff_t>(changes->size());
  const uint32_t key_hash = hash_of(key);
  const uint32_t last = last_[index_of(RecordKey::read(key).slot)];
  for (uint32_t at = last; at != kNone; at = links_[at].before) {
    if (links_[at].key_hash != key_hash) continue;
    const Change change = Change::at(links_[at].change);
    if (change.key == key) changes->push_back(change);
  }
  std::reverse(changes->begin() + others, changes->end());
}

}  // namespace dyno
