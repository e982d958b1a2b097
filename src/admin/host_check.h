// SPDX-License-Identifier: Apache-2.0
//
// A web page can make its own DNS name lead to this node, and then read the answers of the HTTP
// ports as its own. But it cannot choose the Host header, and needs a name in the public DNS.
#pragma once

#include <string_view>

#include "src/config/config.h"

namespace dyno {

// Whether the header has an address, a name that nobody can register, or one that the node's
// configuration has.
[[nodiscard]] bool is_known_host(const Config& config, std::string_view header);

}  // namespace dyno
