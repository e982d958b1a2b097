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
  const Set set(key);
  const SetMembers members = set.members();
  const size_t size = set.size();
  if (size == 0) return 0;
  const int64_t soonest_ms = members.next_deadline();
  const bool is_timed = soonest_ms != kNoDeadline;
  out->push_back(is_timed ? kRdbSetTimed : kRdbSet);
  if (is_timed) save_rdb_u64(static_cast<uint64_t>(soonest_ms), out);
  save_rdb_length(size, out);
  members.for_each([&](const packed::Item& item) {
    if (is_timed) save_rdb_deadline(*members.deadline(item.text), soonest_ms, out);
    save_rdb_item(item, out);
    return true;
  });
  return is_timed ? kRdbVersionTimedSet : kRdbVersion;
}

void build(Key& key, const RdbValue& value) {
  Set set(key);
  if (value.deadlines_ms.empty()) set.prepare(value.elements[0], value.elements.size());
  for (size_t i = 0; i < value.elements.size(); ++i) {
    const int64_t deadline_ms = value.deadlines_ms.empty() ? kNoDeadline : value.deadlines_ms[i];
    if (has_passed(deadline_ms, key.context().now_ms)) continue;
    set.add(value.elements[i]);
    if (deadline_ms != kNoDeadline) set.set_deadline(value.elements[i], deadline_ms);
  }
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
