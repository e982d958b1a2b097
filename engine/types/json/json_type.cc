// SPDX-License-Identifier: Apache-2.0
//
// JSON documents as a data type: the commands JSON.* of Redis.
#include "engine/types/data_type.h"
#include "engine/types/json/entry_form.h"
#include "engine/types/json/parts.h"
#include "engine/types/json/request.h"

namespace dyno {
namespace {

void add_json_commands(CommandTable& table) {
  for (auto rows : {json::kReadCommands, json::kWriteCommands, json::kArrayCommands})
    table.add(rows);
}

}  // namespace

extern const DataType kJsonType{.type = json::kJson,
                                .name = "ReJSON-RL",
                                .title = "JSON documents",
                                .group = "json",
                                .values = &json::kValueOps,
                                .add_commands = add_json_commands,
                                .rdb = &json::kRdbOps,
                                .format = &json::kPartFormat,
                                .parts = &json::kPartOps,
                                .module = {"ReJSON", 20808, "rejson.so"},
                                .peer_version = kPeerVersion2};

}  // namespace dyno
