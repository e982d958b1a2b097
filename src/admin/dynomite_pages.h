// SPDX-License-Identifier: Apache-2.0
//
// What the clients and tools of Dynomite read at the admin port.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dyno {

class CommandStats;
class Executor;
class JsonWriter;
class NetworkThreads;
class RingNode;
struct Config;

struct DynomiteSources {
  const Config& config;
  Executor& executor;
  CommandStats& stats;
  NetworkThreads& threads;
  int64_t started_ms;
};

// The token map, on a ring with Dynomite's hash: /cluster_describe as Dynomite serves it, and
// /REST/v1/admin/cluster_describe as its sidecar does. Nothing for other rings and paths.
[[nodiscard]] std::optional<std::string> dynomite_token_map(const Config& config,
                                                            const RingNode* ring,
                                                            std::string_view path,
                                                            std::string_view host);

// Members of a JSON object, for /info. Latencies and the pool's counters are there only if the
// node was started from a dynomite.yml.
void add_dynomite_info(const DynomiteSources& sources, JsonWriter& json);

}  // namespace dyno
