// SPDX-License-Identifier: Apache-2.0
//
// Sorted sets as a data type: their RDB form, and the tables by which the rest of Dyno knows them.
#include <bit>

#include "engine/types/data_type.h"
#include "engine/types/rdb_load.h"
#include "engine/types/rdb_ops.h"
#include "engine/types/rdb_save.h"
#include "engine/types/zset/zset.h"

namespace dyno {

namespace {

uint16_t save(Key& key, std::string* out) {
  out->push_back(kRdbZSet);
  ZSetView set(key);
  save_rdb_length(set.size(), out);
  // From the highest, as Redis does: a reader that inserts each at the front need not search.
  set.for_each(set.size() - 1, set.size(), true, [&](std::string_view member, double score) {
    save_rdb_string(member, out);
    save_rdb_u64(std::bit_cast<uint64_t>(score), out);
    return true;
  });
  return kRdbVersion;
}

void build(Key& key, const RdbValue& value) {
  ZSet set(key);
  set.expect(value.elements.size(), value.elements[0].size());
  for (size_t i = 0; i < value.elements.size(); ++i) {
    std::string_view member = value.elements[i];
    set.put(set.find(member), member, value.scores[i]);
  }
}

void add_commands(CommandTable& table) {
  table.add(kZSetCommands);
  table.add(kZSetRangeCommands);
  table.add(kZSetAlgebraCommands);
  table.add(kZSetPopCommands);
  table.add(kGeoCommands);
}

constexpr RdbOps kRdb = {.save_key = save, .build = build};

}  // namespace

extern const DataType kZSetType = {
    .type = Type::kZSet,
    .name = "zset",
    .title = "Sorted sets",
    .group = "sorted-set",
    .values = &kZSetOps,
    .add_commands = add_commands,
    .rdb = &kRdb,
};

}  // namespace dyno
