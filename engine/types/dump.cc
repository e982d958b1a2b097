// SPDX-License-Identifier: Apache-2.0
//
// A value as bytes that another server, even a Redis, can load.
//
//   payload := object version:u16 checksum:u64      little endian; the checksum is of all before it
//
// The object is written by rdb_save.cc and read by rdb_load.cc.
#include "engine/types/dump.h"

#include <cstring>
#include <string>

#include "engine/execution/context.h"
#include "engine/keyspace/access_clock.h"
#include "engine/types/crc64.h"
#include "engine/types/data_type.h"
#include "engine/types/rdb_load.h"
#include "engine/types/rdb_ops.h"
#include "engine/types/rdb_save.h"

namespace dyno {
namespace {

constexpr size_t kVersionBytes = 2;
constexpr size_t kTrailerBytes = kVersionBytes + 8;

void append_little_endian(std::string* out, uint64_t value, size_t bytes) {
  for (size_t i = 0; i < bytes; ++i) out->push_back(static_cast<char>(value >> (8 * i)));
}

void build_of_entry(Key& key, OwnedEntry nameless) {
  const ValueOps& ops = value_ops(nameless.get());
  const size_t bytes = ops.value_bytes(nameless.get());
  Entry* named = Entry::make(nameless->type(), nameless->encoding(), key.db(), key.name(),
                             /*has_deadline=*/false, bytes);
  std::memcpy(named->value(), nameless->value(), bytes);
  memory::release(nameless.release());
  key.put(named);
  if (key.records()) ops.record(key);
}

}  // namespace

uint16_t version_of_payload(std::string_view payload) {
  uint16_t version;
  std::memcpy(&version, payload.data() + payload.size() - kTrailerBytes, sizeof(version));
  return version;
}

void build_value(Key& key, RdbValue& value) {
  if (value.entry != nullptr) return build_of_entry(key, std::move(value.entry));
  data_type(value.type).rdb->build(key, value);
}

void restore_access(Key& key, int64_t idle_s, int64_t counter) {
  const Context& c = key.context();
  if (c.limits.policy_is_lfu()) {
    if (counter >= 0) set_lfu_counter(key.entry(), static_cast<uint32_t>(counter), c.now_ms);
  } else if (idle_s >= 0) {
    set_idle_seconds(key.entry(), std::min(idle_s, kIdleSecondsMax), c.now_ms);
  }
}

std::optional<std::string_view> checked_object(std::string_view payload) {
  if (payload.size() < kTrailerBytes) return std::nullopt;
  std::string_view trailer = payload.substr(payload.size() - kTrailerBytes);
  const uint16_t version = version_of_payload(payload);
  uint64_t checksum;
  std::memcpy(&checksum, trailer.data() + kVersionBytes, sizeof(checksum));
  if (version >= kRdbVersionValkey && is_later_type_of_valkey(static_cast<uint8_t>(payload[0]))) {
    return std::nullopt;
  }
  // Redis 8 leaves the checksum out of what it passes to replicas, as for HIMPORT.
  const bool is_unsummed = checksum == 0 && version >= kRdbVersionTimed;
  if (!is_unsummed && checksum != crc64(payload.substr(0, payload.size() - 8))) return std::nullopt;
  return payload.substr(0, payload.size() - kTrailerBytes);
}

void seal_payload(std::string* object, uint16_t version) {
  append_little_endian(object, version, kVersionBytes);
  append_little_endian(object, crc64(*object), 8);
}

std::optional<std::string> dump_payload(Key& key) {
  if (!key.exists()) return std::nullopt;
  std::string payload;
  uint16_t version = save_rdb_value(key, &payload);
  if (version == 0) return std::nullopt;
  seal_payload(&payload, version);
  return payload;
}

}  // namespace dyno
