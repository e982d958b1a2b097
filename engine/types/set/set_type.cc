// SPDX-License-Identifier: Apache-2.0
//
// Sets as a data type: their RDB form, and the tables by which the rest of Dyno knows them.
#include "engine/types/data_type.h"
#include "engine/types/rdb_load.h"
#include "engine/types/rdb_ops.h"
#include "engine/types/rdb_save.h"
#include "engine/types/set/set.h"

namespace dyno {

namespace {

uint16_t save(Key& key, std::string* out) {
  out->push_back(kRdbSet);
  Set set(key);
  save_rdb_length(set.size(), out);
  set.members().for_each([&](const packed::Item& item) {
    save_rdb_item(item, out);
    return true;
  });
  return kRdbVersion;
}

void build(Key& key, const RdbValue& value) {
  Set set(key);
  set.prepare(value.elements[0], value.elements.size());
  for (std::string_view member : value.elements) set.add(member);
}

void add_commands(CommandTable& table) {
  table.add(kSetCommands);
}

constexpr RdbOps kRdb = {.save_key = save, .build = build};

}  // namespace

extern const DataType kSetType = {
    .type = Type::kSet,
    .name = "set",
    .title = "Sets",
    .group = "set",
    .values = &kSetOps,
    .add_commands = add_commands,
    .rdb = &kRdb,
};

}  // namespace dyno
