// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/checkpoint/write_buffer.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <numeric>
#include <utility>

#include "engine/base/prefetch.h"
#include "engine/keyspace/name_hash.h"

namespace dyno {
namespace {

// The lines of a record that are fetched ahead: enough for the usual key and value.
constexpr size_t kRecordLines = 3;

void append_u32(uint32_t number, std::string* text) {
  text->append(reinterpret_cast<const char*>(&number), sizeof(number));
}

uint32_t take_u32(std::string_view* text) {
  uint32_t number = 0;
  std::memcpy(&number, text->data(), sizeof(number));
  text->remove_prefix(sizeof(number));
  return number;
}

}  // namespace

uint32_t WriteBuffer::hash_of(const RecordKey& key) {
  return static_cast<uint32_t>(NameHash()(key.name)) + static_cast<uint32_t>(key.db);
}

uint16_t WriteBuffer::index_of(SlotIndex slot) {
  return std::min<uint16_t>(slot, kSlotCount);
}

uint32_t WriteBuffer::place_of(const RecordKey& key, uint32_t hash) const {
  uint32_t place = buckets_[bucket_of(hash)];
  for (; place != kNone; place = records_[place].before_in_bucket) {
    if (records_[place].hash == hash && RecordKey::read(records_[place].key()) == key) break;
  }
  return place;
}

void WriteBuffer::link_to_bucket(uint32_t place) {
  Record& record = records_[place];
  record.before_in_bucket = std::exchange(buckets_[bucket_of(record.hash)], place);
}

WriteBuffer::Record& WriteBuffer::insert(const RecordKey& key, uint32_t hash, size_t room_bytes) {
  const auto place = static_cast<uint32_t>(records_.size());
  if (place == buckets_.size()) {
    buckets_.assign(4 * buckets_.size(), kNone);
    for (uint32_t each = 0; each < place; ++each) link_to_bucket(each);
  }
  Record& record = records_.emplace_back();
  record.text.reserve(key.byte_count() + room_bytes);
  key.append_to(&record.text);
  record.key_bytes = static_cast<uint32_t>(record.text.size());
  record.hash = hash;
  record.index = index_of(key.slot);
  record.before_in_slot = std::exchange(last_in_slot_[record.index], place);
  link_to_bucket(place);
  memory_bytes_ += sizeof(Record) + record.text.capacity();
  return record;
}

void WriteBuffer::add(const Addition& addition, uint32_t hash) {
  const bool is_large = addition.bytes.size() >= SharedBytes::kWorthBytes;
  const size_t bytes = sizeof(uint32_t) + (is_large ? sizeof(uint32_t) : addition.bytes.size());
  const uint32_t place = place_of(addition.key, hash);
  Record& record = place == kNone ? insert(addition.key, hash, bytes) : records_[place];
  std::string& text = record.text;
  memory_bytes_ -= text.capacity();
  if (addition.replaces) {
    text.resize(record.key_bytes);
    record.replaces = true;
  } else if (record.set_stamp != 0 && record.set_stamp < addition.set_stamp) {
    text.resize(text.size() - record.last_bytes);
  }
  // A string would double, which pays only for one that goes on growing.
  if (const size_t needed = text.size() + bytes;
      text.size() == record.key_bytes && needed > text.capacity()) {
    std::string exact;
    exact.reserve(needed);
    exact.append(text).swap(text);
  }
  if (is_large) {
    append_u32(kNone, &text);
    append_u32(static_cast<uint32_t>(large_.size()), &text);
    large_.push_back(addition.owner ? SharedBytes(addition.owner, addition.bytes)
                                    : SharedBytes(std::string(addition.bytes)));
    memory_bytes_ += addition.bytes.size();
  } else {
    append_u32(static_cast<uint32_t>(addition.bytes.size()), &text);
    text += addition.bytes;
  }
  record.set_stamp = addition.set_stamp;
  record.last_bytes = static_cast<uint32_t>(bytes);
  memory_bytes_ += text.capacity();
}

void WriteBuffer::add_all(std::span<const Addition> additions) {
  constexpr size_t kAtOnce = 16;
  std::array<uint32_t, kAtOnce> hashes{};
  while (!additions.empty()) {
    const size_t count = std::min(kAtOnce, additions.size());
    for (size_t i = 0; i < count; ++i) {
      hashes[i] = hash_of(additions[i].key);
      prefetch_lines(&buckets_[bucket_of(hashes[i])], 1);
    }
    for (size_t i = 0; i < count; ++i) {
      const uint32_t place = buckets_[bucket_of(hashes[i])];
      if (place != kNone) prefetch_bytes(&records_[place], sizeof(Record));
    }
    for (size_t i = 0; i < count; ++i) {
      const uint32_t place = buckets_[bucket_of(hashes[i])];
      if (place != kNone) prefetch_lines(records_[place].text.data(), kRecordLines);
    }
    for (size_t i = 0; i < count; ++i) add(additions[i], hashes[i]);
    additions = additions.subspan(count);
  }
}

void WriteBuffer::read(const Record& record, std::string_view text, std::vector<Change>* changes,
                       std::vector<SharedBytes>* owners) const {
  const std::string_view key = text.substr(0, record.key_bytes);
  text.remove_prefix(key.size());
  for (bool replaces = record.replaces; !text.empty(); replaces = false) {
    const uint32_t size = take_u32(&text);
    if (size == kNone) {
      changes->push_back({key, owners->emplace_back(large_[take_u32(&text)]).view(), replaces});
    } else {
      changes->push_back({key, text.substr(0, size), replaces});
      text.remove_prefix(size);
    }
  }
}

// Following the links would wait for memory at every step. This is a counting sort by slots.
bool WriteBuffer::for_each_record(const std::function<bool(std::span<const Change>)>& visit) const {
  constexpr size_t kAhead = 16;
  std::vector<uint32_t> ends(kSlotCount + 1);
  for (const Record& record : records_) ++ends[record.index];
  std::exclusive_scan(ends.begin(), ends.end(), ends.begin(), 0U);
  std::vector<const Record*> sorted(size());
  for (const Record& record : records_) sorted[ends[record.index]++] = &record;
  std::vector<Change> changes;
  std::vector<SharedBytes> owners;
  size_t at = 0;
  for (const size_t end : ends) {
    for (size_t i = at + kAhead; i < std::min(end + kAhead, size()); ++i) {
      if (i + kAhead < size()) prefetch_bytes(sorted[i + kAhead], sizeof(Record));
      prefetch_lines(sorted[i]->text.data(), kRecordLines);
    }
    std::ranges::sort(std::span(sorted).subspan(at, end - at), {}, &Record::key);
    for (; at < end; ++at) {
      changes.clear();
      read(*sorted[at], sorted[at]->text, &changes, &owners);
      if (!visit(changes)) return false;
    }
  }
  return true;
}

void WriteBuffer::copy(const Record& record, Found* found) const {
  const std::string_view text = found->owners.emplace_back(std::string(record.text)).view();
  read(record, text, &found->changes, &found->owners);
}

void WriteBuffer::find(SlotIndex slot, Found* found) const {
  for (uint32_t at = last_in_slot_[index_of(slot)]; at != kNone; at = records_[at].before_in_slot) {
    copy(records_[at], found);
  }
}

void WriteBuffer::find(const RecordKey& key, Found* found) const {
  if (const uint32_t at = place_of(key, hash_of(key)); at != kNone) copy(records_[at], found);
}

bool for_each_key(std::span<Change> changes,
                  const std::function<bool(std::span<const Change>)>& visit) {
  std::ranges::stable_sort(changes, {}, &Change::key);
  for (auto first = changes.begin(), end = first; first != changes.end(); first = end) {
    while (end != changes.end() && end->key == first->key) ++end;
    if (!visit(std::span<const Change>(first, end))) return false;
  }
  return true;
}

}  // namespace dyno
