// SPDX-License-Identifier: Apache-2.0
//
// A type's values as objects of Redis' RDB format (rdb_load.h). DUMP, RESTORE, MIGRATE, imports and
// exports use it, and so does a value that leaves memory for a while.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/keyspace/value.h"

namespace dyno {

struct RdbValue;

struct RdbOps {
  // The nine characters by which a module of Redis names the type (rdb_module.h).
  std::string_view module;
  // Appends the object. Returns the version of the format that a reader must support.
  uint16_t (*save)(const Entry* entry, std::string* out);
  // Takes an object of this type from the front of `bytes`. The entry has an empty name, database
  // 0 and no deadline. Null if the object is malformed, of an unknown version, or has a string of
  // more than `string_bytes_max`. Safe on any bytes, and on any thread without a lock.
  OwnedEntry (*load)(std::string_view* bytes, uint64_t string_bytes_max);

  // In place of `module`: whether an object that begins with this byte is of the type.
  bool (*has_code)(uint8_t code) = nullptr;
  // For a value that leaves memory, if save() leaves something out.
  void (*save_exactly)(const Entry* entry, std::string* out) = nullptr;

  // In place of all the above, for the first five types, whose many encodings rdb_load.cc reads.
  // As save_rdb_value() and build_value().
  uint16_t (*save_key)(Key& key, std::string* out) = nullptr;
  void (*build)(Key& key, const RdbValue& value) = nullptr;
};

}  // namespace dyno
