// SPDX-License-Identifier: Apache-2.0
//
// Libraries of functions as bytes, for FUNCTION DUMP and for the disk. As in Redis, they are a
// payload (types/dump.cc) with strings (types/rdb_load.h):
//
//   object := (f5 code:string | f6 name:string engine:string about code:string)*
//   about  := 0 | 1 description:string
//
// The release candidates of Redis 7.0 wrote the latter, whose code has no shebang.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/script/function_registry.h"
#include "engine/script/lua_interpreter.h"

namespace dyno {

[[nodiscard]] std::string dump_functions(const FunctionSet& set);

// The code of a library of a release candidate, as FUNCTION LOAD takes it.
[[nodiscard]] std::string code_with_shebang(std::string_view name, std::string_view engine,
                                            std::string_view code);

enum class RestorePolicy : uint8_t { kAppend, kReplace, kFlush };

// Gives the node all libraries of the payload, or none of them and returns the error.
[[nodiscard]] std::string restore_functions(std::string_view payload, RestorePolicy policy,
                                            const LuaInterpreter::LoadOptions& options);

}  // namespace dyno
