// SPDX-License-Identifier: Apache-2.0
//
// The definitions of indexes in RDB files, as the commands that make them. Redis has them in the
// data of its search module (redis_index_codes.h). Dyno writes the commands into an auxiliary
// field, which other servers ignore. Safe on any bytes.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "src/transfer/formats/omissions.h"
#include "src/transfer/formats/rdb_reader.h"

namespace dyno {

inline constexpr std::string_view kIndexAuxName = "dyno-index";

struct IndexCommands {
  std::vector<std::vector<std::string>> all;
  std::string problem;  // Why further definitions are missing; empty if none is.
};

// Nothing if the record is not about indexes.
[[nodiscard]] std::optional<IndexCommands> index_commands_of(const RdbRecord& record);

// Sends each with `call`, which returns its reply. Returns the error that ends the import, which is
// empty if there is none; nothing if a call has got no reply.
using CallNode = std::function<std::optional<std::string>(const std::vector<std::string_view>&)>;
[[nodiscard]] std::optional<std::string> create_indexes(const IndexCommands& commands,
                                                        const CallNode& call, Omissions& omissions);

}  // namespace dyno
