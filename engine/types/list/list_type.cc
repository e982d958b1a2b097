// SPDX-License-Identifier: Apache-2.0
//
// Lists as a data type: their RDB form, and the tables by which the rest of Dyno knows them.
#include "engine/types/data_type.h"
#include "engine/types/list/list.h"
#include "engine/types/rdb_load.h"
#include "engine/types/rdb_ops.h"
#include "engine/types/rdb_save.h"

namespace dyno {

namespace {

uint16_t save(Key& key, std::string* out) {
  out->push_back(kRdbList);
  List list(key);
  save_rdb_length(list.size(), out);
  list.for_each(0, list.size(), [&](size_t, const packed::Item& item) {
    save_rdb_item(item, out);
    return true;
  });
  return kRdbVersion;
}

void build(Key& key, const RdbValue& value) {
  for_each_run(value, [&](Args run) { List(key).push(ListEnd::kTail, run); });
}

void add_commands(CommandTable& table) {
  table.add(kListCommands);
}

constexpr RdbOps kRdb = {.save_key = save, .build = build};

}  // namespace

extern const DataType kListType = {
    .type = Type::kList,
    .name = "list",
    .title = "Lists",
    .group = "list",
    .values = &kListOps,
    .add_commands = add_commands,
    .rdb = &kRdb,
};

}  // namespace dyno
