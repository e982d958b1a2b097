// SPDX-License-Identifier: Apache-2.0
#include "engine/types/rdb_save.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include "engine/types/data_type.h"
#include "engine/types/rdb_ops.h"
#include "protocol/check.h"
#include "protocol/number.h"

namespace dyno {
namespace {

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

}  // namespace

void save_rdb_length(uint64_t length, std::string* out) {
  put_length(out, length);
}

void save_rdb_u64(uint64_t value, std::string* out) {
  put_number(out, value, 8, false);
}

void save_rdb_deadline(int64_t deadline_ms, int64_t soonest_ms, std::string* out) {
  save_rdb_length(deadline_ms < 0 ? 0 : static_cast<uint64_t>(deadline_ms - soonest_ms) + 1, out);
}

void save_rdb_string(std::string_view text, std::string* out) {
  put_text(out, text);
}

void save_rdb_item(const packed::Item& item, std::string* out) {
  packed::Item::Buffer buffer;
  put_text(out, item.view(&buffer));
}

uint16_t save_rdb_value(Key& key, std::string* out) {
  const RdbOps& rdb = *data_type(key.type()).rdb;
  return rdb.save_key != nullptr ? rdb.save_key(key, out) : rdb.save(key.entry(), out);
}

}  // namespace dyno
