// SPDX-License-Identifier: Apache-2.0
//
// What the clients and tools of Dynomite read at the admin port.
#pragma once

#include <optional>
#include <string>

#include "src/admin/admin_pages.h"

namespace dyno {

class JsonWriter;

// The token map, on a ring with Dynomite's hash: /cluster_describe as Dynomite serves it, and
// /REST/v1/admin/cluster_describe as its sidecar does. Nothing for other rings and paths.
[[nodiscard]] std::optional<std::string> dynomite_token_map(Server& server,
                                                            const AdminRequest& request);

// Members of a JSON object, for /info. Latencies and the pool's counters are there only if the
// node was started from a dynomite.yml.
void add_dynomite_info(Server& server, JsonWriter& json);

}  // namespace dyno
