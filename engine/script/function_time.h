// SPDX-License-Identifier: Apache-2.0
//
// When the libraries of functions (function_registry.h) have last changed. Thread-safe.
#pragma once

#include <cstdint>

namespace dyno {

// In Unix time; 0: never. It is set before the registry's edition grows.
[[nodiscard]] int64_t functions_changed_ms();

}  // namespace dyno
