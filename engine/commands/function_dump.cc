// SPDX-License-Identifier: Apache-2.0
#include "engine/commands/function_dump.h"

#include "engine/types/dump.h"
#include "engine/types/rdb_load.h"
#include "engine/types/rdb_save.h"

namespace dyno {
namespace {

constexpr char kLibraryType = '\xf5';
// The first version of the format with functions, that of Redis 7.0.
constexpr uint16_t kVersion = 10;

std::string merge_into(FunctionSet& set, const FunctionSet& added, RestorePolicy policy) {
  if (policy == RestorePolicy::kFlush) set = {};
  // First, since a function may have moved from one library to another.
  for (const auto& each : added.libraries()) {
    if (set.erase(each.first) && policy == RestorePolicy::kAppend) {
      return "ERR Library " + each.first + " already exists";
    }
  }
  for (const auto& each : added.libraries()) {
    if (std::string error = set.add(each.second); !error.empty()) return error;
  }
  return {};
}

}  // namespace

std::string dump_functions(const FunctionSet& set) {
  std::string payload;
  for (const auto& each : set.libraries()) {
    payload += kLibraryType;
    save_rdb_string(each.second->code, &payload);
  }
  seal_payload(&payload, kVersion);
  return payload;
}

std::string restore_functions(std::string_view payload, RestorePolicy policy,
                              const LuaInterpreter::LoadOptions& options) {
  const std::optional<std::string_view> object = checked_object(payload);
  if (!object) return "ERR DUMP payload version or checksum are wrong";
  FunctionSet added;
  for (std::string_view rest = *object; !rest.empty();) {
    if (rest.front() != kLibraryType) return "ERR given type is not a function";
    rest.remove_prefix(1);
    const std::optional<std::string> code = take_rdb_string(&rest, FunctionSet::kBytesMax);
    if (!code) return "ERR Failed loading library payload";
    const LuaInterpreter::Loaded loaded = LuaInterpreter::of_thread().load_library(*code, options);
    if (loaded.definition == nullptr) return loaded.error;
    if (std::string error = added.add(loaded.definition); !error.empty()) return error;
  }
  return function_registry().change(
      [&](FunctionSet& set) { return merge_into(set, added, policy); });
}

}  // namespace dyno
