// SPDX-License-Identifier: Apache-2.0
//
// The numbers of INFO as metrics. Those that are worth watching have a name by the conventions of
// Prometheus, a type and a base unit. Besides, every field is passed on untyped, by its own name.
#pragma once

#include <cstdint>
#include <string>

namespace dyno {

class Server;

// A few fields have names that the conventions forbid, such as uptime_in_days.
enum class InfoNames : uint8_t { kConventional, kAll };

void add_info_metrics(Server& server, InfoNames names, std::string* page);

}  // namespace dyno
