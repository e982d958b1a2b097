// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/cold_value.h"

#include <cstring>
#include <optional>

#include "engine/keyspace/value.h"
#include "engine/types/data_type.h"
#include "engine/types/dump.h"
#include "engine/types/hash/hash.h"
#include "engine/types/paging_ops.h"
#include "engine/types/rdb_load.h"
#include "engine/types/rdb_ops.h"
#include "engine/types/rdb_save.h"

namespace dyno {
namespace {

constexpr char kAsItLies = 0;
constexpr char kAsObject = 1;
constexpr size_t kValueHeadBytes = 2;
// Smaller values are not worth it: the entry would shrink by only one or two steps of the
// allocator.
constexpr size_t kWorthBytes = 24;
// What can be copied or rebuilt in about a millisecond.
constexpr size_t kCopiedBytesMax = size_t{1} << 20;
constexpr size_t kCopiedElementsMax = 4096;
constexpr size_t kColdSamples = 5;

DiskForm form_of_parts(const Entry* entry, size_t memory_bytes) {
  const DataType& type = data_type(entry->type());
  const PagingOps* paging = type.paging;
  if (paging == nullptr)
    return memory_bytes <= kCopiedBytesMax ? DiskForm::kWhole : DiskForm::kNone;
  if (type.values->length(entry) > kCopiedElementsMax ||
      paging->pageable_bytes(entry) > kCopiedBytesMax) {
    return DiskForm::kPages;
  }
  const bool is_short = memory_bytes <= 2 * kCopiedBytesMax;
  return is_short && paging->can_leave_whole(entry) ? DiskForm::kWhole : DiskForm::kNone;
}

bool restore_as_it_lies(Key& key, std::string_view bytes) {
  if (bytes.size() < kValueHeadBytes) return false;
  auto encoding = static_cast<Encoding>(bytes[1]);
  if (encoding == Encoding::kLarge || encoding >= Encoding::kCold) return false;
  std::string_view value = bytes.substr(kValueHeadBytes);
  Entry* fresh = Entry::make_like(key.entry(), key.type(), encoding, value.size());
  std::memcpy(fresh->value(), value.data(), value.size());
  key.context().keyspace.warm(key.slot(), key.word());
  key.context().keyspace.replace(key.slot(), key.word(), fresh);
  return true;
}

bool restore_object(Key& key, std::string_view bytes) {
  Context& context = key.context();
  // The limit for clients may have been lowered since the value was written.
  constexpr uint64_t kElementBytesMax = uint64_t{512} << 20;
  std::optional<RdbValue> value = load_rdb_value(bytes.substr(1), kElementBytesMax);
  if (!value || value->type != key.type()) return false;
  int64_t deadline_ms = key.deadline();
  uint32_t clock = key.entry()->clock();
  context.keyspace.warm(key.slot(), key.word());
  const bool is_blessed = key.is_blessed();
  key.drop();
  build_value(key, *value);
  key.set_blessed(is_blessed);
  if (deadline_ms >= 0) key.set_deadline(deadline_ms);
  key.entry()->set_clock(clock);
  return true;
}

}  // namespace

DiskForm disk_form(const Entry* entry, size_t* memory_bytes, Scrutiny scrutiny) {
  if (next_element_deadline(entry) != kNoDeadline) return DiskForm::kNone;
  const ValueOps& ops = value_ops(entry);
  if (entry->encoding() != Encoding::kLarge) {
    const size_t bytes = ops.value_bytes(entry);
    *memory_bytes = bytes;
    if (bytes < kWorthBytes) return DiskForm::kNone;
    if (bytes <= kCopiedBytesMax) return DiskForm::kWhole;
    const bool is_divisible = entry->type() == Type::kString && bytes <= kColdBytesMax;
    return is_divisible ? DiskForm::kParts : DiskForm::kNone;
  }
  const size_t length = ops.length(entry);
  *memory_bytes = ops.memory_bytes(entry, kColdSamples);
  if (has_parts(entry->type())) return form_of_parts(entry, *memory_bytes);
  if (length > kCopiedElementsMax) return DiskForm::kPages;
  // One long element may mislead the estimate, and the pager would bring a small value back.
  if (scrutiny == Scrutiny::kExact || *memory_bytes > kCopiedBytesMax) {
    *memory_bytes = ops.memory_bytes(entry, /*samples=*/0);
  }
  return *memory_bytes <= kCopiedBytesMax ? DiskForm::kWhole : DiskForm::kPages;
}

bool save_cold_value(Key& key, std::string* out) {
  const Entry* entry = key.entry();
  size_t unused = 0;
  if (disk_form(entry, &unused) != DiskForm::kWhole) return false;
  if (entry->encoding() == Encoding::kLarge) {
    out->push_back(kAsObject);
    const RdbOps* rdb = data_type(key.type()).rdb;
    if (rdb->save_exactly != nullptr) {
      rdb->save_exactly(entry, out);
    } else {
      (void)save_rdb_value(key, out);
    }
    return true;
  }
  out->push_back(kAsItLies);
  out->push_back(static_cast<char>(entry->encoding()));
  out->append(reinterpret_cast<const char*>(entry->value()), value_ops(entry).value_bytes(entry));
  return true;
}

bool restore_cold_value(Key& key, std::string_view bytes) {
  bool is_known = !bytes.empty() && (bytes[0] == kAsItLies || bytes[0] == kAsObject);
  if (!is_known) return false;
  bool is_object = bytes[0] == kAsObject;
  if (!(is_object ? restore_object(key, bytes) : restore_as_it_lies(key, bytes))) return false;
  key.entry()->set_has_copy(true);
  return true;
}

bool restore_cold_value(Key& key, LooseValue& value) {
  const Entry* cold = key.entry();
  if (value.entry == nullptr || value.entry->type() != cold->type()) return false;
  Entry* fresh = value.entry.release();
  if (fresh->has_deadline() != cold->has_deadline()) {
    const size_t bytes = value_ops(fresh).value_bytes(fresh);
    fresh = Entry::with_deadline(fresh, cold->has_deadline(), bytes);
  }
  if (cold->has_deadline()) fresh->set_deadline(cold->deadline());
  fresh->set_clock(cold->clock());
  key.context().keyspace.warm(key.slot(), key.word());
  key.context().keyspace.replace(key.slot(), key.word(), fresh);
  fresh->set_has_copy(true);
  return true;
}

}  // namespace dyno
