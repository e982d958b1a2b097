// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/rdb_convert.h"

#include <algorithm>

#include "engine/types/dump.h"
#include "engine/types/rdb_load.h"
#include "engine/types/rdb_save.h"
#include "engine/types/stream/rdb_stream.h"
#include "engine/types/stream/stream.h"
#include "src/transfer/rdb_reader.h"

namespace dyno {
namespace {

// As proto-max-bulk-len can be at most.
constexpr uint64_t kConvertedStringBytesMax = uint64_t{512} << 20;

}  // namespace

bool is_timed_hash_type(uint8_t type) {
  return type == kRdbHashTimed || type == kRdbHashTimedListpack || type == kRdbHashTimedValkey;
}

std::optional<std::string> convert_timed_hash(std::string_view object, uint8_t type,
                                              int64_t (*change)(int64_t)) {
  std::optional<RdbValue> hash = load_rdb_value(object, kConvertedStringBytesMax);
  if (!hash || hash->deadlines_ms.empty()) return std::nullopt;
  int64_t earliest_ms = INT64_MAX - 1;
  for (int64_t& deadline_ms : hash->deadlines_ms) {
    if (deadline_ms < 0) continue;
    deadline_ms = change(deadline_ms);
    earliest_ms = std::min(earliest_ms, deadline_ms);
  }
  std::string out(1, static_cast<char>(type));
  if (type == kRdbHashTimed) save_rdb_u64(static_cast<uint64_t>(earliest_ms), &out);
  save_rdb_length(hash->deadlines_ms.size(), &out);
  for (size_t i = 0; i < hash->deadlines_ms.size(); ++i) {
    const int64_t deadline_ms = hash->deadlines_ms[i];
    if (type == kRdbHashTimed) {
      save_rdb_length(deadline_ms < 0 ? 0 : static_cast<uint64_t>(deadline_ms - earliest_ms) + 1,
                      &out);
    }
    save_rdb_string(hash->elements[2 * i], &out);
    save_rdb_string(hash->elements[2 * i + 1], &out);
    if (type == kRdbHashTimedValkey) save_rdb_u64(static_cast<uint64_t>(deadline_ms), &out);
  }
  return out;
}

static std::optional<std::string> convert_stream(std::string_view object, uint8_t type) {
  const std::optional<RdbValue> value = load_rdb_value(object, kConvertedStringBytesMax);
  if (!value || value->type != Type::kStream) return std::nullopt;
  std::string out;
  stream_of(value->entry.get()).drop_later_parts();
  save_rdb_stream(stream_of(value->entry.get()), type, &out);
  return out;
}

std::optional<std::string> convert_stream_for_redis6(std::string_view object) {
  return convert_stream(object, kRdbStream);
}

std::optional<std::string> convert_stream_for_redis7(std::string_view object) {
  return convert_stream(object, kRdbStreamCounted);
}

std::string library_payload(std::string_view code) {
  std::string payload(1, static_cast<char>(kRdbOpLibrary));
  save_rdb_string(code, &payload);
  seal_payload(&payload, kRdbVersionStream);
  return payload;
}

}  // namespace dyno
