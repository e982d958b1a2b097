// SPDX-License-Identifier: Apache-2.0
#include "src/transfer/formats/rdb_convert.h"

#include <algorithm>

#include "engine/base/held_deadline.h"
#include "engine/types/dump.h"
#include "engine/types/rdb_load.h"
#include "engine/types/rdb_save.h"
#include "engine/types/stream/rdb_stream.h"
#include "engine/types/stream/stream.h"
#include "src/transfer/formats/rdb_reader.h"

namespace dyno {
namespace {

// As proto-max-bulk-len can be at most.
constexpr uint64_t kConvertedStringBytesMax = uint64_t{512} << 20;

}  // namespace

bool is_timed_hash_type(uint8_t type) {
  return type == kRdbHashTimed || type == kRdbHashTimedListpack || type == kRdbHashTimedValkey;
}

bool is_timed_set_type(uint8_t type) {
  return type == kRdbSetTimed || type == kRdbSetTimedListpack;
}

std::optional<std::string> convert_timed(std::string_view object, uint8_t type,
                                         int64_t (*change)(int64_t)) {
  std::optional<RdbValue> value = load_rdb_value(object, kConvertedStringBytesMax);
  if (!value || value->deadlines_ms.empty()) return std::nullopt;
  int64_t earliest_ms = INT64_MAX - 1;
  for (int64_t& deadline_ms : value->deadlines_ms) {
    if (deadline_ms < 0) continue;
    deadline_ms = change(deadline_ms);
    earliest_ms = std::min(earliest_ms, deadline_ms);
  }
  const bool is_relative = type == kRdbHashTimed || type == kRdbSetTimed;
  const size_t width = value->type == Type::kHash ? 2 : 1;
  std::string out(1, static_cast<char>(type));
  if (is_relative) save_rdb_u64(static_cast<uint64_t>(earliest_ms), &out);
  save_rdb_length(value->deadlines_ms.size(), &out);
  for (size_t i = 0; i < value->deadlines_ms.size(); ++i) {
    const int64_t deadline_ms = value->deadlines_ms[i];
    if (is_relative) save_rdb_deadline(deadline_ms, earliest_ms, &out);
    for (size_t j = 0; j < width; ++j) save_rdb_string(value->elements[width * i + j], &out);
    if (type == kRdbHashTimedValkey) save_rdb_u64(static_cast<uint64_t>(deadline_ms), &out);
  }
  return out;
}

std::optional<std::string> with_held_deadlines(std::string_view object) {
  const uint8_t type = object.empty() ? kRdbString : static_cast<uint8_t>(object.front());
  if (is_timed_set_type(type)) return convert_timed(object, kRdbSetTimed, held_deadline);
  return is_timed_hash_type(type) ? convert_timed(object, kRdbHashTimed, held_deadline)
                                  : std::nullopt;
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
