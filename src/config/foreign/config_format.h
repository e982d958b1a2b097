// SPDX-License-Identifier: Apache-2.0
//
// Which program a configuration file was written for.
#pragma once

#include <string_view>

#include "src/config/config.h"

namespace dyno {

// A name that ends with .toml decides. Otherwise the first line with content does, and only then
// the name again.
[[nodiscard]] ConfigFormat format_of_config(std::string_view path, std::string_view source);

}  // namespace dyno
