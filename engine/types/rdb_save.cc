// SPDX-License-Identifier: Apache-2.0
#include "engine/types/rdb_save.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include "engine/types/hash.h"
#include "engine/types/list.h"
#include "engine/types/rdb_load.h"
#include "engine/types/set.h"
#include "engine/types/string.h"
#include "engine/types/zset.h"
#include "protocol/check.h"
#include "protocol/number.h"

namespace dyno {
namespace {

// The limits of a stretch: elements may lie anywhere in memory, and each may be large.
constexpr uint64_t kStretchElements = 512;
constexpr size_t kStretchBytes = size_t{128} << 10;
// 80 u32, see rdb_load.h.
constexpr size_t kLengthBytes = 5;
// Elements that one step of a table's scan asks for: as few as possible.
constexpr uint32_t kStepElements = 1;

void put_number(std::string* out, uint64_t value, size_t bytes, bool big_endian) {
  for (size_t i = 0; i < bytes; ++i) {
    out->push_back(static_cast<char>(value >> (8 * (big_endian ? bytes - 1 - i : i))));
  }
}

void put_length(std::string* out, uint64_t length) {
  if (length < 64) {
    put_number(out, length, 1, true);
  } else if (length < 16384) {
    put_number(out, 0x4000 | length, 2, true);
  } else if (length <= UINT32_MAX) {
    out->push_back('\x80');
    put_number(out, length, 4, true);
  } else {
    out->push_back('\x81');
    put_number(out, length, 8, true);
  }
}

void put_text(std::string* out, std::string_view text) {
  int64_t integer;
  if (is_canonical_int64(text, &integer) && integer == static_cast<int32_t>(integer)) {
    // c0, c1, c2: one, two, four bytes.
    int code = integer == static_cast<int8_t>(integer)    ? 0
               : integer == static_cast<int16_t>(integer) ? 1
                                                          : 2;
    out->push_back(static_cast<char>(0xc0 + code));
    put_number(out, static_cast<uint64_t>(integer), size_t{1} << code, false);
    return;
  }
  put_length(out, text.size());
  out->append(text);
}

void put_item(std::string* out, const packed::Item& item) {
  packed::Item::Buffer buffer;
  put_text(out, item.view(&buffer));
}

void save_string(Key& key, std::string* out) {
  out->push_back(kRdbString);
  String::Buffer buffer;
  put_text(out, String(key).view(&buffer));
}

void save_list(Key& key, std::string* out) {
  out->push_back(kRdbList);
  List list(key);
  put_length(out, list.size());
  list.for_each(0, list.size(), [&](size_t, const packed::Item& item) {
    put_item(out, item);
    return true;
  });
}

void save_set(Key& key, std::string* out) {
  out->push_back(kRdbSet);
  Set set(key);
  put_length(out, set.size());
  set.members().for_each([&](const packed::Item& item) {
    put_item(out, item);
    return true;
  });
}

void save_zset(Key& key, std::string* out) {
  out->push_back(kRdbZSet);
  ZSetView set(key);
  put_length(out, set.size());
  // From the highest, as Redis does: a reader that inserts each at the front need not search.
  set.for_each(set.size() - 1, set.size(), true, [&](std::string_view member, double score) {
    put_text(out, member);
    put_number(out, std::bit_cast<uint64_t>(score), 8, false);
    return true;
  });
}

uint16_t save_hash(Key& key, std::string* out) {
  Hash hash(key);
  int64_t now_ms = key.context().now_ms;
  int64_t minimum = INT64_MAX;
  bool timed = false;
  hash.fields().for_each(now_ms, [&](const FieldView& field) {
    if (field.deadline_ms == kNoDeadline) return true;
    minimum = std::min(minimum, field.deadline_ms);
    timed = true;
    return true;
  });
  out->push_back(timed ? kRdbHashTimed : kRdbHash);
  if (timed) put_number(out, static_cast<uint64_t>(minimum), 8, false);
  put_length(out, hash.size());
  hash.fields().for_each(now_ms, [&](const FieldView& field) {
    bool has_deadline = field.deadline_ms != kNoDeadline;
    if (timed) {
      put_length(out, has_deadline ? static_cast<uint64_t>(field.deadline_ms - minimum) + 1 : 0);
    }
    put_item(out, field.field);
    put_item(out, field.value);
    return true;
  });
  return timed ? kRdbVersionTimed : kRdbVersion;
}

// A stretch that is being written, behind a length that is filled in at the end.
struct Stretch {
  std::string* body;
  uint64_t count = 0;

  void put(const packed::Item& item) {
    put_item(body, item);
    ++count;
  }
  [[nodiscard]] bool is_full() const {
    return count >= kStretchElements || body->size() >= kStretchBytes;
  }
};

// Writes a stretch of a table. `scan` goes from one position to the next, which it returns; 0 at
// the end.
template <class Scan>
uint64_t scan_stretch(uint64_t from, const Stretch& stretch, Scan&& scan) {
  uint64_t next = from;
  do {
    next = scan(static_cast<uint32_t>(next));
  } while (next != 0 && !stretch.is_full());
  return next;
}

// The index where the next stretch of a sequence begins; 0 at the end.
uint64_t end_of_stretch(uint64_t from, const Stretch& stretch, uint64_t size) {
  return from + stretch.count == size ? 0 : from + stretch.count;
}

uint64_t save_list_stretch(Key& key, uint64_t from, Stretch* stretch) {
  List list(key);
  list.for_each(from, list.size() - from, [&](size_t, const packed::Item& item) {
    stretch->put(item);
    return !stretch->is_full();
  });
  return end_of_stretch(from, *stretch, list.size());
}

uint64_t save_zset_stretch(Key& key, uint64_t from, Stretch* stretch) {
  ZSetView set(key);
  set.for_each(from, set.size() - from, false, [&](std::string_view member, double score) {
    put_text(stretch->body, member);
    put_number(stretch->body, std::bit_cast<uint64_t>(score), 8, false);
    ++stretch->count;
    return !stretch->is_full();
  });
  return end_of_stretch(from, *stretch, set.size());
}

uint64_t save_set_stretch(Key& key, uint64_t from, Stretch* stretch) {
  const SetMembers members = Set(key).members();
  return scan_stretch(from, *stretch, [&](uint32_t at) {
    return members.scan(at, kStepElements, [&](const packed::Item& item) { stretch->put(item); });
  });
}

uint64_t save_hash_stretch(Key& key, uint64_t from, Stretch* stretch) {
  const HashFields fields = Hash(key).fields();
  return scan_stretch(from, *stretch, [&](uint32_t at) {
    return fields.scan(at, kStepElements, HashFields::kBeforeAll, [&](const FieldView& field) {
      stretch->put(field.field);
      put_item(stretch->body, field.value);
    });
  });
}

uint64_t save_string_stretch(Key& key, uint64_t from, std::string* out) {
  String::Buffer buffer;
  const std::string_view all = String(key).view(&buffer);
  const std::string_view bytes = all.substr(from, kStretchBytes);
  out->push_back(kRdbString);
  put_text(out, bytes);
  const uint64_t end = from + bytes.size();
  return end == all.size() ? 0 : end;
}

}  // namespace

uint64_t save_rdb_stretch(Key& key, uint64_t from, std::string* out) {
  if (key.type() == Type::kString) return save_string_stretch(key, from, out);
  static constexpr uint8_t kObjects[] = {kRdbString, kRdbList, kRdbSet, kRdbZSet, kRdbHash};
  // Only `out` allocates: new memory may take the system milliseconds.
  const size_t begin = out->size();
  out->push_back(static_cast<char>(kObjects[static_cast<size_t>(key.type())]));
  out->append(kLengthBytes, '\x80');
  Stretch stretch{out};
  uint64_t end = 0;
  switch (key.type()) {
    case Type::kString:
      DYNO_CHECK(false);
    case Type::kList:
      end = save_list_stretch(key, from, &stretch);
      break;
    case Type::kSet:
      end = save_set_stretch(key, from, &stretch);
      break;
    case Type::kZSet:
      end = save_zset_stretch(key, from, &stretch);
      break;
    case Type::kHash:
      end = save_hash_stretch(key, from, &stretch);
      break;
  }
  if (stretch.count == 0) out->resize(begin);
  for (size_t i = 1; stretch.count != 0 && i < kLengthBytes; ++i) {
    (*out)[begin + 1 + i] = static_cast<char>(stretch.count >> (8 * (kLengthBytes - 1 - i)));
  }
  return end;
}

void save_rdb_string(std::string_view text, std::string* out) {
  put_text(out, text);
}

uint16_t save_rdb_value(Key& key, std::string* out) {
  switch (key.type()) {
    case Type::kString:
      save_string(key, out);
      break;
    case Type::kList:
      save_list(key, out);
      break;
    case Type::kSet:
      save_set(key, out);
      break;
    case Type::kZSet:
      save_zset(key, out);
      break;
    case Type::kHash:
      return save_hash(key, out);
  }
  return kRdbVersion;
}

}  // namespace dyno
