// SPDX-License-Identifier: Apache-2.0
//
// Strings as a data type: their RDB form, and the tables by which the rest of Dyno knows them.
#include "engine/types/data_type.h"
#include "engine/types/rdb_load.h"
#include "engine/types/rdb_ops.h"
#include "engine/types/rdb_save.h"
#include "engine/types/string/string.h"

namespace dyno {

namespace {

uint16_t save(Key& key, std::string* out) {
  out->push_back(kRdbString);
  String::Buffer buffer;
  save_rdb_string(String(key).view(&buffer), out);
  return kRdbVersion;
}

void build(Key& key, const RdbValue& value) {
  String(key).assign(value.elements[0], {});
}

void add_commands(CommandTable& table) {
  table.add(kStringCommands);
  table.add(kBitmapCommands);
  table.add(kHyperLogLogCommands);
  table.add(kLcsCommands);
}

constexpr RdbOps kRdb = {.save_key = save, .build = build};

}  // namespace

extern const DataType kStringType = {
    .type = Type::kString,
    .name = "string",
    .title = "Strings",
    .group = "string",
    .values = &kStringOps,
    .add_commands = add_commands,
    .rdb = &kRdb,
};

}  // namespace dyno
