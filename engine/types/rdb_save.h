// SPDX-License-Identifier: Apache-2.0
//
// A value as DUMP writes it: the plain forms of the format in rdb_load.h, which every Redis reads.
#pragma once

#include <string>

#include "engine/context.h"

namespace dyno {

// The first version of the format with all forms used here, so that readers as old as possible take
// the payload (Redis 4 introduced binary scores), and the first version with deadlines of fields.
inline constexpr uint16_t kRdbVersion = 8;
inline constexpr uint16_t kRdbVersionTimed = 12;

void save_rdb_string(std::string_view text, std::string* out);

// Appends the type and the body of the value of a key that exists. Returns the version that a
// reader must support.
uint16_t save_rdb_value(Key& key, std::string* out);

// Appends a stretch of a value, without deadlines of a hash's fields, as an object of its own: as
// much as can be copied in a fraction of a millisecond. Returns the position where the next stretch
// begins, or 0 at the end. Stretches from position 0 on have every element, or every byte of a
// string, exactly once if the value does not change meanwhile. Appends nothing when nothing was
// left.
uint64_t save_rdb_stretch(Key& key, uint64_t from, std::string* out);

}  // namespace dyno
