// SPDX-License-Identifier: Apache-2.0
#include "engine/script/lua_json.h"

#include <lua.hpp>

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <mutex>
#include <utility>

#include "engine/script/lua_sandbox.h"
#include "protocol/check.h"

extern "C" int luaopen_cjson(lua_State* lua);

namespace dyno {
namespace {

constexpr size_t kEncodedBytesMax = size_t{16} << 20;
// Maximum memory in Lua per byte of JSON: "[]," is a table and its place in another one.
constexpr size_t kDecodedGrowth = 40;

// A function that sets and returns `count` of the values, from `first` on.
struct JsonSetter {
  const char* name;
  size_t first;
  int count;
};
constexpr size_t kSparseRatio = 1;
constexpr size_t kSparseSafe = 2;
constexpr size_t kEncodeDepth = 3;
constexpr size_t kKeepsBuffer = 6;
constexpr JsonSetter kJsonSetters[] = {
    {"encode_sparse_array", 0, 3},
    {"encode_max_depth", kEncodeDepth, 1},
    {"decode_max_depth", 4, 1},
    {"encode_number_precision", 5, 1},
    {"encode_keep_buffer", kKeepsBuffer, 1},
    {"encode_invalid_numbers", 7, 1},
    {"decode_invalid_numbers", 8, 1},
};

JsonSettings::Values json_defaults() {
  return {false, 2, 10, 1000, 1000, 14, true, false, true};
}

// The node's settings for scripts, or for functions.
struct SharedJsonSettings {
  std::mutex mutex;
  JsonSettings::Values values = json_defaults();  // Guarded by the mutex.
  // The two sets never have the same one.
  std::atomic<uint64_t> edition;

  explicit SharedJsonSettings(uint64_t first_edition) : edition(first_edition) {}
  void note_change() { edition.fetch_add(2); }
};

SharedJsonSettings& shared_json_settings(JsonSettings::Of of) {
  static SharedJsonSettings of_scripts(1);
  static SharedJsonSettings of_functions(2);
  return of == JsonSettings::Of::kScripts ? of_scripts : of_functions;
}

// The upvalues of the functions that scripts see. The first is for the library's function.
enum JsonUpvalue : int { kLibraryState = 1, kLibraryFunction, kLibrary, kSettings, kSetterIndex };

JsonSettings& settings_of(lua_State* lua) {
  return *static_cast<JsonSettings*>(lua_touserdata(lua, lua_upvalueindex(kSettings)));
}

void push_setting(lua_State* lua, const JsonSettings::Value& value) {
  if (const bool* flag = std::get_if<bool>(&value)) return lua_pushboolean(lua, *flag ? 1 : 0);
  if (const int* number = std::get_if<int>(&value)) return lua_pushinteger(lua, *number);
  lua_pushstring(lua, std::get<std::string>(value).c_str());
}

JsonSettings::Value setting_at(lua_State* lua, int index) {
  if (lua_isboolean(lua, index)) return lua_toboolean(lua, index) != 0;
  if (lua_type(lua, index) == LUA_TNUMBER) return static_cast<int>(lua_tointeger(lua, index));
  return std::string(lua_tostring(lua, index));
}

void set_in_library(lua_State* lua, const JsonSetter& setter, const JsonSettings::Values& values) {
  lua_getfield(lua, lua_upvalueindex(kLibrary), setter.name);
  for (int i = 0; i < setter.count; ++i) {
    push_setting(lua, values[setter.first + static_cast<size_t>(i)]);
  }
  lua_call(lua, setter.count, 0);
}

// Gives the library the settings of this run, and returns them.
const JsonSettings::Values& apply_settings(lua_State* lua) {
  JsonSettings& settings = settings_of(lua);
  const JsonSettings::Values& values = settings.values();
  if (!settings.is_library_stale()) return values;
  JsonSettings::Values applied = values;
  // Scripts cannot tell the difference, and a buffer of one call's own leaks if Lua lacks memory.
  applied[kKeepsBuffer] = true;
  for (const JsonSetter& setter : kJsonSetters) set_in_library(lua, setter, applied);
  settings.set_library_stale(false);
  return values;
}

// The most nulls that may fill the gaps of an array, beyond those that measure() allows for with
// each item.
double more_nulls(double items, double last_index, const JsonSettings::Values& values) {
  const int ratio = std::get<int>(values[kSparseRatio]);
  const double safe = std::get<int>(values[kSparseSafe]);
  const double size = ratio == 0 ? last_index : std::min(last_index, std::max(items * ratio, safe));
  return std::max(size - std::max(2 * items, 10.0), 0.0);
}

// Adds the maximum encoded size of the value on top of the stack. Stops when there are too many
// bytes.
void measure(lua_State* lua, const JsonSettings::Values& values, int nesting, size_t* bytes) {
  constexpr size_t kScalarBytes = 32;
  constexpr size_t kEscapedBytes = 6;  // "\u001f"
  constexpr size_t kNullBytes = 5;
  *bytes += kScalarBytes;
  if (lua_type(lua, -1) == LUA_TSTRING) *bytes += kEscapedBytes * lua_objlen(lua, -1);
  if (!lua_istable(lua, -1) || nesting > std::get<int>(values[kEncodeDepth])) return;
  luaL_checkstack(lua, LUA_MINSTACK, "too deep a table");
  end_if_due(lua);
  double items = 0;
  double last_index = 0;
  bool is_array = true;
  lua_pushnil(lua);
  while (lua_next(lua, -2) != 0) {
    measure(lua, values, nesting + 1, bytes);
    lua_pop(lua, 1);
    if (lua_type(lua, -1) == LUA_TSTRING) *bytes += kEscapedBytes * lua_objlen(lua, -1);
    if (*bytes > kEncodedBytesMax) return lua_pop(lua, 1);
    is_array = is_array && lua_type(lua, -1) == LUA_TNUMBER;
    if (is_array) last_index = std::max(last_index, lua_tonumber(lua, -1));
    ++items;
  }
  if (!is_array) return;
  const double nulls = std::min(more_nulls(items, last_index, values), double{kEncodedBytesMax});
  *bytes += kNullBytes * static_cast<size_t>(nulls);
}

// Runs the library's function in this function's own stack frame, so that its errors say where the
// script called it.
int call_library(lua_State* lua) {
  return run_wrapped(lua, kLibraryFunction);
}

// The library checks the arguments, and returns the values that count from now on.
int change_setting(lua_State* lua) {
  const JsonSetter& setter = kJsonSetters[lua_tointeger(lua, lua_upvalueindex(kSetterIndex))];
  JsonSettings& settings = settings_of(lua);
  settings.set_library_stale(true);
  set_in_library(lua, setter, settings.values());
  const int results = call_library(lua);
  DYNO_CHECK(results == setter.count);
  for (int i = 0; i < results; ++i) {
    settings.set(setter.first + static_cast<size_t>(i), setting_at(lua, i - results));
  }
  return results;
}

int encode(lua_State* lua) {
  luaL_checkany(lua, 1);
  lua_settop(lua, 1);
  size_t bytes = 0;
  measure(lua, apply_settings(lua), 0, &bytes);
  if (bytes > kEncodedBytesMax) return luaL_error(lua, "too much to encode as JSON");
  return call_library(lua);
}

int decode(lua_State* lua) {
  size_t size = 0;
  luaL_checklstring(lua, 1, &size);
  lua_settop(lua, 1);
  size_t used = static_cast<size_t>(lua_gc(lua, LUA_GCCOUNT, 0)) << 10;
  if (used + kDecodedGrowth * size > kLuaBytesMax) {
    return luaL_error(lua, "not enough memory to decode JSON");
  }
  apply_settings(lua);
  return call_library(lua);
}

// Wraps a function of the library on top of the stack and adds it to the table below.
void offer_wrapped(lua_State* lua, const char* name, lua_CFunction function, JsonSettings* settings,
                   size_t setter_index = 0) {
  lua_getfield(lua, -1, name);
  DYNO_CHECK(lua_getupvalue(lua, -1, kLibraryState) != nullptr);
  lua_insert(lua, -2);
  lua_pushvalue(lua, -3);
  lua_pushlightuserdata(lua, settings);
  lua_pushinteger(lua, static_cast<lua_Integer>(setter_index));
  lua_pushcclosure(lua, function, kSetterIndex);
  lua_setfield(lua, -3, name);
}

}  // namespace

void JsonSettings::reset(Of of) {
  SharedJsonSettings& shared = shared_json_settings(of);
  const std::lock_guard lock(shared.mutex);
  shared.values = json_defaults();
  shared.note_change();
}

const JsonSettings::Values& JsonSettings::values() {
  if (std::exchange(is_fetched_, true)) return values_;
  SharedJsonSettings& shared = shared_json_settings(of_);
  if (edition_ == shared.edition.load()) return values_;
  const std::lock_guard lock(shared.mutex);
  values_ = fetched_ = shared.values;
  edition_ = shared.edition.load();
  is_library_stale_ = true;
  return values_;
}

void JsonSettings::set(size_t index, Value value) {
  if (values()[index] == value) return;
  values_[index] = std::move(value);
  edition_ = 0;
  is_changed_ = is_library_stale_ = true;
}

void JsonSettings::publish_changes() {
  if (values_ == fetched_) return;
  SharedJsonSettings& shared = shared_json_settings(of_);
  const std::lock_guard lock(shared.mutex);
  for (size_t i = 0; i < values_.size(); ++i) {
    if (values_[i] != fetched_[i]) shared.values[i] = values_[i];
  }
  shared.note_change();
}

void push_json_library(lua_State* lua, JsonSettings* settings) {
  lua_newtable(lua);
  lua_pushcfunction(lua, luaopen_cjson);
  lua_call(lua, 0, 1);
  offer_wrapped(lua, "encode", encode, settings);
  offer_wrapped(lua, "decode", decode, settings);
  for (size_t i = 0; i < std::size(kJsonSetters); ++i) {
    offer_wrapped(lua, kJsonSetters[i].name, change_setting, settings, i);
  }
  for (const char* name : {"null", "_NAME", "_VERSION"}) {
    lua_getfield(lua, -1, name);
    lua_setfield(lua, -3, name);
  }
  lua_pop(lua, 1);
}

}  // namespace dyno
