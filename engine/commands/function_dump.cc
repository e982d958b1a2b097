// SPDX-License-Identifier: Apache-2.0
#include "engine/commands/function_dump.h"

#include "engine/types/dump.h"
#include "engine/types/rdb_load.h"
#include "engine/types/rdb_save.h"

namespace dyno {
namespace {

constexpr char kLibraryType = '\xf5';
constexpr char kCandidateLibraryType = '\xf6';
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

std::optional<std::string> take_candidate_library(std::string_view* bytes) {
  const auto take = [&] { return take_rdb_string(bytes, FunctionSet::kBytesMax); };
  const std::optional<std::string> name = take();
  const std::optional<std::string> engine = take();
  const std::optional<uint64_t> is_described = take_rdb_length(bytes);
  if (!name || !engine || !is_described || (*is_described != 0 && !take())) return std::nullopt;
  const std::optional<std::string> code = take();
  return code ? std::optional(code_with_shebang(*name, *engine, *code)) : std::nullopt;
}

}  // namespace

std::string code_with_shebang(std::string_view name, std::string_view engine,
                              std::string_view code) {
  return std::string("#!").append(engine).append(" name=").append(name).append("\n").append(code);
}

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
    const bool is_of_candidate = rest.front() == kCandidateLibraryType;
    if (rest.front() != kLibraryType && !is_of_candidate) return "ERR given type is not a function";
    rest.remove_prefix(1);
    const std::optional<std::string> code = is_of_candidate
                                                ? take_candidate_library(&rest)
                                                : take_rdb_string(&rest, FunctionSet::kBytesMax);
    if (!code) return "ERR Failed loading library payload";
    const LuaInterpreter::Loaded loaded = LuaInterpreter::of_thread().load_library(*code, options);
    if (loaded.definition == nullptr) return loaded.error;
    if (std::string error = added.add(loaded.definition); !error.empty()) return error;
  }
  return function_registry().change(
      [&](FunctionSet& set) { return merge_into(set, added, policy); });
}

}  // namespace dyno
