// SPDX-License-Identifier: Apache-2.0
//
// Libraries of functions as bytes, for FUNCTION DUMP and for the disk. As in Redis, they are a
// payload (types/dump.cc) with strings (types/rdb_load.h):
//
//   object := (f5 code:string)*
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/script/function_registry.h"
#include "engine/script/lua_interpreter.h"

namespace dyno {

[[nodiscard]] std::string dump_functions(const FunctionSet& set);

enum class RestorePolicy : uint8_t { kAppend, kReplace, kFlush };

// Gives the node all libraries of the payload, or none of them and returns the error.
[[nodiscard]] std::string restore_functions(std::string_view payload, RestorePolicy policy,
                                            const LuaInterpreter::LoadOptions& options);

}  // namespace dyno
