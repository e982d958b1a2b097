// SPDX-License-Identifier: Apache-2.0
//
// Hashes as a data type: their RDB form, and the tables by which the rest of Dyno knows them.
#include <algorithm>

#include "engine/types/data_type.h"
#include "engine/types/hash/hash.h"
#include "engine/types/rdb_load.h"
#include "engine/types/rdb_ops.h"
#include "engine/types/rdb_save.h"

namespace dyno {

namespace {

uint16_t save(Key& key, std::string* out) {
  Hash hash(key);
  if (hash.size() == 0) return 0;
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
  if (timed) save_rdb_u64(static_cast<uint64_t>(minimum), out);
  save_rdb_length(hash.size(), out);
  hash.fields().for_each(now_ms, [&](const FieldView& field) {
    if (timed) save_rdb_deadline(field.deadline_ms, minimum, out);
    save_rdb_item(field.field, out);
    save_rdb_item(field.value, out);
    return true;
  });
  return timed ? kRdbVersionTimed : kRdbVersion;
}

void build(Key& key, const RdbValue& value) {
  Hash hash(key);
  if (value.deadlines_ms.empty()) return static_cast<void>(hash.set_all(value.elements));
  for (size_t i = 0; i < value.elements.size(); i += 2) {
    std::string_view field = value.elements[i];
    int64_t deadline_ms = value.deadlines_ms[i / 2];
    if (has_passed(deadline_ms, key.context().now_ms)) continue;
    hash.set(field, value.elements[i + 1]);
    if (deadline_ms != kNoDeadline) hash.set_deadline(field, deadline_ms);
  }
}

void add_commands(CommandTable& table) {
  table.add(kHashCommands);
  table.add(kHashExpiryCommands);
  table.add(kHashImportCommands);
}

constexpr RdbOps kRdb = {.save_key = save, .build = build};

}  // namespace

extern const DataType kHashType = {
    .type = Type::kHash,
    .name = "hash",
    .title = "Hashes",
    .group = "hash",
    .values = &kHashOps,
    .add_commands = add_commands,
    .rdb = &kRdb,
};

}  // namespace dyno
