// SPDX-License-Identifier: Apache-2.0
//
// What was meant by a configuration file that is not TOML: `mode = durable`, `timeout: 5s`,
// `maxmemory 4gb`. Such a file is still refused; this only serves the message.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "src/config/config_file.h"
#include "src/config/config_value.h"

namespace dyno {

// The first settings that are not TOML by themselves, with the kind kMistyped and their value as
// it was typed. The last may be a line that does not begin with a key; its `key` is empty.
[[nodiscard]] std::vector<FileSetting> find_mistyped_settings(const std::string& source);

// The value that `typed` stands for, as a flag would give it: without quotes of any sort, and a
// list without its brackets.
[[nodiscard]] std::string meant_value(const ConfigShape& shape, std::string_view typed);

// A value that the shape accepts, as TOML, in the unit in which it was given.
[[nodiscard]] std::string toml_as_typed(const ConfigShape& shape, std::string_view value);

}  // namespace dyno
