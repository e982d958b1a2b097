// SPDX-License-Identifier: Apache-2.0
//
// The numbers of INFO as metrics. Those that are worth watching have a name by the conventions of
// Prometheus, a type and a base unit. The others are passed on untyped, by their own names.
#pragma once

#include <cstdint>
#include <string>

namespace dyno {

class Info;

void add_info_metrics(const Info& info, int64_t started_ms, std::string* page);

}  // namespace dyno
