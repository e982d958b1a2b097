// SPDX-License-Identifier: Apache-2.0
//
// A value as DUMP writes it: the plain forms of the format in rdb_load.h, which every Redis reads.
#pragma once

#include <string>

#include "engine/execution/context.h"
#include "engine/types/shared/packed.h"

namespace dyno {

// The first version of the format with all forms used here, so that readers as old as possible take
// the payload (Redis 4 introduced binary scores), and the first version with deadlines of fields.
inline constexpr uint16_t kRdbVersion = 8;
inline constexpr uint16_t kRdbVersionTimed = 12;
// The first with deadlines of members, and with keys that are exempt from eviction.
inline constexpr uint16_t kRdbVersionTimedSet = 17;

void save_rdb_length(uint64_t length, std::string* out);
// Little endian, as times and checksums are.
void save_rdb_u64(uint64_t value, std::string* out);
// Of an element, relative to the soonest of its value. Negative: it has none.
void save_rdb_deadline(int64_t deadline_ms, int64_t soonest_ms, std::string* out);
void save_rdb_string(std::string_view text, std::string* out);
void save_rdb_item(const packed::Item& item, std::string* out);

// Appends the type and the body of the value of a key that exists. Returns the version that a
// reader must support; or 0, with nothing appended, for a value whose elements have all expired.
uint16_t save_rdb_value(Key& key, std::string* out);

}  // namespace dyno
