// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/checkpoint/record.h"

#include <cstring>
#include <mutex>
#include <vector>

#include "engine/replica/delta/delta_fold.h"
#include "protocol/check.h"

namespace dyno {
namespace {

constexpr size_t kSlotBytes = 2;

struct [[gnu::packed]] ChangeHead {
  uint8_t replaces;
  uint32_t key_size;
  uint32_t size;
};

ChangeHead head_at(const char* first) {
  ChangeHead head;
  std::memcpy(&head, first, sizeof(head));
  return head;
}

}  // namespace

RecordKey RecordKey::read(std::string_view bytes) {
  if (bytes.size() <= kSlotBytes) return other({});
  auto byte = [&](size_t i) { return static_cast<uint8_t>(bytes[i]); };
  const auto slot = static_cast<SlotIndex>(byte(0) << 8 | byte(1));
  if (slot >= kSlotCount) return other(bytes.substr(kSlotBytes));
  bytes.remove_prefix(kSlotBytes);
  const int db = take_database(&bytes).value_or(0) % kDatabaseCount;
  return {slot, db, bytes};
}

void RecordKey::append_to(std::string* bytes) const {
  const char head[] = {static_cast<char>(slot >> 8), static_cast<char>(slot & 0xff)};
  bytes->append(head, kSlotBytes);
  if (slot != kOther) append_database(db, bytes);
  bytes->append(name);
}

size_t RecordKey::byte_count() const {
  return kSlotBytes + (slot == kOther ? 0 : database_bytes(db)) + name.size();
}

std::string RecordKey::bytes() const {
  std::string bytes;
  bytes.reserve(byte_count());
  append_to(&bytes);
  return bytes;
}

std::string numbered_name(uint64_t number) {
  std::string name;
  for (int shift = 56; shift >= 0; shift -= 8) name.push_back(static_cast<char>(number >> shift));
  return name;
}

uint64_t number_of_name(std::string_view name) {
  uint64_t number = 0;
  for (const char byte : name) number = number << 8 | static_cast<uint8_t>(byte);
  return number;
}

void Change::append(const RecordKey& key, std::string_view bytes, bool replaces,
                    std::string* changes) {
  append_head(key, bytes.size(), replaces, changes);
  changes->append(bytes);
}

void Change::append_head(const RecordKey& key, size_t size, bool replaces, std::string* changes) {
  DYNO_CHECK(size <= UINT32_MAX);
  const ChangeHead head{replaces, static_cast<uint32_t>(key.byte_count()),
                        static_cast<uint32_t>(size)};
  changes->append(reinterpret_cast<const char*>(&head), sizeof(head));
  key.append_to(changes);
}

std::optional<Change> Change::take(std::string_view* changes) {
  if (changes->size() < sizeof(ChangeHead)) return std::nullopt;
  const ChangeHead head = head_at(changes->data());
  const size_t size = sizeof(head) + size_t{head.key_size} + head.size;
  if (head.replaces > 1 || size > changes->size()) return std::nullopt;
  const Change change = at(changes->data());
  changes->remove_prefix(size);
  return change;
}

Change Change::at(const char* first) {
  const ChangeHead head = head_at(first);
  const char* key = first + sizeof(head);
  return {{key, head.key_size}, {key + head.key_size, head.size}, head.replaces != 0};
}

FlushMap RecordFold::raise_flushes(const FlushMap& more) {
  const std::unique_lock lock(mutex_);
  flushes_.raise(more);
  return flushes_;
}

FlushMap RecordFold::keep_flushes(std::span<const TokenRange> ranges, int db) {
  const std::unique_lock lock(mutex_);
  flushes_.keep_only(ranges, db);
  return flushes_;
}

Stamp RecordFold::flushed(std::string_view key) const {
  const RecordKey read = RecordKey::read(key);
  if (read.slot == RecordKey::kOther) return 0;
  const std::shared_lock lock(mutex_);
  return flushes_.of_key(read.db, read.name, hash_rule_);
}

bool RecordFold::fold(std::string_view key, std::span<const std::string_view> entries,
                      bool is_first, std::string* out) {
  out->clear();
  if (dyno::fold(entries, {.flushed = flushed(key), .is_first = is_first}, out).empty())
    return true;
  refused_.fetch_add(1, std::memory_order_relaxed);
  return false;
}

bool RecordFold::drop_flushed(std::string_view key, std::string_view frame, std::string* out) {
  const Stamp stamp = flushed(key);
  return stamp != 0 && has_older_facts(frame, stamp) && fold(key, {&frame, 1}, true, out) &&
         *out != frame;
}

std::optional<Change> RecordFold::join(std::span<const Change> changes, std::string* room) {
  size_t first = changes.size() - 1;
  while (first > 0 && !changes[first].replaces) --first;
  Change joined = changes[first];
  if (first == changes.size() - 1) return joined;
  std::vector<std::string_view> entries;
  entries.reserve(changes.size() - first);
  for (const Change& change : changes.subspan(first)) entries.push_back(change.bytes);
  if (!fold(joined.key, entries, joined.replaces, room)) return std::nullopt;
  joined.bytes = *room;
  return joined;
}

}  // namespace dyno
