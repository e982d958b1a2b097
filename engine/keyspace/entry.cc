// SPDX-License-Identifier: Apache-2.0
#include "engine/keyspace/entry.h"

#include <new>

#include "protocol/check.h"

namespace dyno {

Entry* Entry::make(Type type, Encoding encoding, int db, std::string_view key, bool has_deadline,
                   size_t value_bytes) {
  const auto db_bits = static_cast<uint32_t>(db);
  const uint64_t sizes = key.size() | uint64_t{db_bits >> kDbBits} << kKeySizeBits;
  size_t bytes = sizeof(meta_) + varint_bytes(sizes) + key.size() + (is_added(type) ? 1 : 0) +
                 (has_deadline ? 8 : 0) + value_bytes;
  Entry* entry = new (memory::allocate_tight(bytes)) Entry;
  const uint32_t type_bits = is_added(type) ? kTypeLimit : static_cast<uint32_t>(type);
  entry->meta_ = type_bits | (static_cast<uint32_t>(encoding) << 3) |
                 (static_cast<uint32_t>(has_deadline) << 6) | ((db_bits & kDbMask) << 8);
  uint8_t* at = write_varint(entry->bytes(), sizes);
  if (!key.empty()) std::memcpy(at, key.data(), key.size());
  if (is_added(type)) at[key.size()] = static_cast<uint8_t>(type);
  return entry;
}

Entry* Entry::make_like(const Entry* model, Type type, Encoding encoding, size_t value_bytes) {
  Entry* entry =
      make(type, encoding, model->db(), model->key(), model->has_deadline(), value_bytes);
  entry->set_clock(model->clock());
  entry->set_has_copy(model->has_copy());
  if (model->has_deadline()) entry->set_deadline(model->deadline());
  return entry;
}

Entry* Entry::resize_value(Entry* entry, size_t value_bytes, size_t kept_bytes) {
  size_t head = entry->head_bytes();
  size_t wanted = head + value_bytes;
  size_t usable = memory::usable_bytes(entry);
  if (wanted <= usable && memory::rounded_tight_bytes(wanted) * 2 > usable) return entry;
  void* moved = memory::allocate_tight(wanted);
  std::memcpy(moved, entry, head + kept_bytes);
  memory::release(entry);
  return static_cast<Entry*>(moved);
}

Entry* Entry::with_deadline(Entry* entry, bool has_deadline, size_t value_bytes) {
  DYNO_CHECK(entry->has_deadline() != has_deadline);
  size_t wanted = has_deadline ? entry->head_bytes() + 8 + value_bytes : 0;
  if (value_bytes > memory::kSmallBytesMax && wanted <= memory::usable_bytes(entry)) {
    // Getting fresh pages from the system would take ten times as long as moving the bytes.
    const uint8_t* old_value = entry->value();
    entry->meta_ ^= 1u << 6;
    std::memmove(entry->value(), old_value, value_bytes);
    return entry;
  }
  Entry* moved =
      make(entry->type(), entry->encoding(), entry->db(), entry->key(), has_deadline, value_bytes);
  moved->set_clock(entry->clock());
  moved->set_has_copy(entry->has_copy());
  std::memcpy(moved->value(), entry->value(), value_bytes);
  memory::release(entry);
  return moved;
}

}  // namespace dyno
