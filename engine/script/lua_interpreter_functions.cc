// SPDX-License-Identifier: Apache-2.0
//
// How an interpreter loads libraries of functions. While it loads, a library sees no data, clock or
// random numbers, so it registers the same functions on every thread and node.
#include <lua.hpp>

#include <optional>
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/script/lua_interpreter.h"
#include "engine/script/lua_values.h"
#include "engine/script/shebang.h"
#include "protocol/number.h"

namespace dyno {
namespace {

constexpr int kInstructionsPerCheck = 1000;
constexpr std::string_view kLibraryTooLarge = "ERR Library is too large";

// The arguments of redis.register_function, except for the callback: that is left on the stack.
struct Registration {
  std::optional<std::string> name;
  std::optional<std::string> description;
  uint32_t flags = kDeclaresFlags;
};
constexpr int kCallbackIndex = 2;

// Unless `holds`, raises an error with the name of redis.register_function between the two texts.
void require(lua_State* lua, bool holds, const std::string& before, const std::string& after) {
  if (!holds) raise_error(lua, "ERR " + before + "redis.register_function" + after);
}

uint32_t read_flags(lua_State* lua) {
  require(lua, lua_istable(lua, -1), "flags argument to ",
          " must be a table representing function flags");
  uint32_t flags = 0;
  for (int i = 1;; ++i) {
    lua_rawgeti(lua, -1, i);
    const bool is_end = lua_isnil(lua, -1);
    const uint32_t flag = script_flag(to_lower(text_at(lua, -1)));
    lua_pop(lua, 1);
    if (is_end) return flags;
    if (flag == 0) raise_error(lua, "ERR unknown flag given");
    flags |= flag;
  }
}

Registration read_named(lua_State* lua) {
  require(
      lua, lua_istable(lua, 1), "calling ",
      " with a single argument is only applicable to Lua table (representing named arguments).");
  Registration given;
  lua_settop(lua, kCallbackIndex);
  for (lua_pushnil(lua); lua_next(lua, 1) != 0; lua_pop(lua, 1)) {
    require(lua, lua_isstring(lua, -2) != 0, "named argument key given to ", " is not a string");
    const std::string key = to_lower(text_at(lua, -2));
    if (key == "flags") {
      given.flags |= read_flags(lua);
    } else if (key == "callback") {
      require(lua, lua_isfunction(lua, -1), "callback argument given to ", " must be a function");
      lua_pushvalue(lua, -1);
      lua_replace(lua, kCallbackIndex);
    } else {
      const bool is_name = key == "function_name";
      require(lua, is_name || key == "description", "unknown argument given to ", "");
      require(lua, lua_isstring(lua, -1) != 0, key + " argument given to ", " must be a string");
      (is_name ? given.name : given.description) = text_at(lua, -1);
    }
  }
  require(lua, given.name.has_value(), "", " must get a function name argument");
  require(lua, lua_isfunction(lua, kCallbackIndex), "", " must get a callback argument");
  return given;
}

Registration read_positional(lua_State* lua) {
  require(lua, lua_gettop(lua) == 2, "wrong number of arguments to ", "");
  require(lua, lua_isstring(lua, 1) != 0, "first argument to ", " must be a string");
  require(lua, lua_isfunction(lua, kCallbackIndex), "second argument to ", " must be a function");
  return {std::string(text_at(lua, 1))};
}

}  // namespace

LuaInterpreter::Loaded LuaInterpreter::load_library(std::string_view code,
                                                    const LoadOptions& options) {
  if (code.size() > FunctionLibrary::kBytesMax) return {.error = std::string(kLibraryTooLarge)};
  const Shebang shebang = read_library_shebang(code);
  if (!shebang.error.empty()) return {.error = shebang.error};
  forget_stale();
  forget_stale_libraries();
  auto library = std::make_shared<FunctionLibrary>(
      FunctionLibrary{.name = shebang.name, .code = std::string(code), .bytes = code.size()});
  Loading loading{options, *library, shebang.body, monotonic_us() + 1000 * options.ms_max,
                  LUA_NOREF};
  loading_ = &loading;
  lua_sethook(lua_, on_loading_count, LUA_MASKCOUNT, kInstructionsPerCheck);
  bytes_max_ = kLuaBytesMax;
  const int status = lua_cpcall(lua_, load_protected, this);
  bytes_max_ = SIZE_MAX;
  loading_ = nullptr;
  if (status != 0) {
    loading.error = "ERR Error registering functions: " + error_text(lua_, lua_gettop(lua_));
  }
  lua_settop(lua_, 0);
  if (!loading.error.empty()) luaL_unref(lua_, LUA_REGISTRYINDEX, loading.callbacks);
  collect_garbage();
  // collect_garbage() would drop it after every run.
  if (loading.error.empty() && bytes_ > kLuaBytesMax / 2) {
    luaL_unref(lua_, LUA_REGISTRYINDEX, loading.callbacks);
    collect_garbage();
    loading.error = kLibraryTooLarge;
  }
  if (!loading.error.empty()) return {.error = loading.error};
  library_bytes_ += library->bytes;
  return libraries_.emplace_back(Loaded{std::move(library), loading.callbacks});
}

LuaInterpreter::Loaded LuaInterpreter::find_library(std::string_view code) {
  forget_stale_libraries();
  for (const Loaded& each : libraries_) {
    const std::string& own = each.definition->code;
    if (own.data() == code.data() || own == code) return each;
  }
  return load_library(code, {});
}

LuaInterpreter::Loaded LuaInterpreter::find_library(const FunctionSet::Library& library) {
  Loaded found = find_library(library->code);
  if (found.definition == nullptr || found.definition == library) return found;
  // Threads share one copy, and with it what is known about the keys that its functions use.
  for (Loaded& each : libraries_) {
    if (each.definition == found.definition) each.definition = library;
  }
  return {library, found.callbacks};
}

void LuaInterpreter::forget_stale_libraries() {
  const uint64_t edition = function_registry().edition();
  // Other nodes may send as many libraries as this one has.
  const bool is_full = libraries_.size() > 2 * FunctionSet::kLibrariesMax ||
                       library_bytes_ > 2 * FunctionSet::kBytesMax;
  if (std::exchange(registry_edition_, edition) == edition && !is_full) return;
  forget_libraries();
  // Lua does not collect by itself when it runs out of memory.
  lua_gc(lua_, LUA_GCCOLLECT, 0);
}

void LuaInterpreter::forget_libraries() {
  for (const Loaded& each : libraries_) luaL_unref(lua_, LUA_REGISTRYINDEX, each.callbacks);
  libraries_.clear();
  library_bytes_ = 0;
}

int LuaInterpreter::load_protected(lua_State* lua) {
  const auto& self = *static_cast<LuaInterpreter*>(lua_touserdata(lua, 1));
  Loading& loading = *self.loading_;
  lua_pushliteral(lua, "@user_function");
  if (!load_text(lua, loading.body.data(), loading.body.size(), -1)) {
    loading.error = "ERR Error compiling function: " + std::string(text_at(lua, -1));
    return 0;
  }
  lua_newtable(lua);
  loading.callbacks = luaL_ref(lua, LUA_REGISTRYINDEX);
  push_basic_api(lua);
  lua_pushcfunction(lua, redis_register_function);
  lua_setfield(lua, -2, "register_function");
  make_loading_globals(lua);
  lua_pushvalue(lua, -1);
  lua_insert(lua, -3);
  lua_setfenv(lua, -2);
  lua_call(lua, 0, 0);
  end_loading(lua, self.globals_metatable_);
  if (loading.definition.functions.empty()) loading.error = "ERR No functions registered";
  return 0;
}

// A loading library has no pcall with which to catch the error.
void LuaInterpreter::on_loading_count(lua_State* lua, lua_Debug*) {
  if (monotonic_us() > of_thread().loading_->deadline_us) {
    raise_error(lua, "ERR FUNCTION LOAD timeout");
  }
}

int LuaInterpreter::redis_register_function(lua_State* lua) {
  const Loading* loading = of_thread().loading_;
  if (loading == nullptr) {
    return raise_error(lua,
                       "ERR redis.register_function can only be called on FUNCTION LOAD command");
  }
  const Registration given = lua_gettop(lua) == 1 ? read_named(lua) : read_positional(lua);
  const std::string name = given.name.value_or("");
  if (const std::string error = name_error(name); !error.empty()) return raise_error(lua, error);
  FunctionLibrary& library = loading->definition;
  if (library.find(name) != nullptr) {
    return raise_error(lua, "ERR Function already exists in the library");
  }
  library.bytes += name.size() + (given.description ? given.description->size() : 0);
  if (library.bytes > FunctionLibrary::kBytesMax ||
      library.functions.size() >= FunctionLibrary::kFunctionsMax) {
    return raise_error(lua, kLibraryTooLarge);
  }
  library.functions[to_lower(name)] = {std::make_shared<Script>("", name, given.flags),
                                       given.description};
  lua_rawgeti(lua, LUA_REGISTRYINDEX, loading->callbacks);
  lua_pushvalue(lua, kCallbackIndex);
  lua_setfield(lua, -2, name.c_str());
  return 0;
}

}  // namespace dyno
