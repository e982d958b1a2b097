// SPDX-License-Identifier: Apache-2.0
//
// The definitions of indexes in RDB files, as the commands that make them. Redis has them in the
// data of its module ft_index0, of which the versions 21 to 27 are read. Dyno writes the commands
// into an auxiliary field, which other servers ignore. Safe on any bytes.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "src/transfer/formats/rdb_reader.h"

namespace dyno {

inline constexpr std::string_view kIndexAuxName = "dyno-index";

struct IndexCommands {
  std::vector<std::vector<std::string>> all;
  std::string problem;  // Why further definitions are left out; empty if none is.
};

// Nothing if the record is not about indexes.
[[nodiscard]] std::optional<IndexCommands> index_commands_of(const RdbRecord& record);

// Sends each with `call`, which returns its reply, and warns of what is left out. False if a call
// has got none.
using CallNode = std::function<std::optional<std::string>(const std::vector<std::string_view>&)>;
[[nodiscard]] bool create_indexes(const IndexCommands& commands, const CallNode& call,
                                  const std::function<void(const std::string&)>& warn);

}  // namespace dyno
