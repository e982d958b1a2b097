// SPDX-License-Identifier: Apache-2.0
#include "engine/script/lua_json.h"

#include <lua.hpp>

#include <cstddef>

#include "engine/script/lua_sandbox.h"
#include "protocol/check.h"

extern "C" int luaopen_cjson(lua_State* lua);

namespace dyno {
namespace {

constexpr size_t kEncodedBytesMax = size_t{16} << 20;
// Maximum memory in Lua per byte of JSON: "[]," is a table and its place in another one.
constexpr size_t kDecodedGrowth = 40;
constexpr int kJsonNestingMax = 1000;  // The library's own limit.

// Adds the maximum encoded size of the value on top of the stack. Stops when there are too many
// bytes.
void measure(lua_State* lua, int nesting, size_t* bytes) {
  constexpr size_t kScalarBytes = 32;
  constexpr size_t kEscapedBytes = 6;  // "\u001f"
  *bytes += kScalarBytes;
  if (lua_type(lua, -1) == LUA_TSTRING) *bytes += kEscapedBytes * lua_objlen(lua, -1);
  if (!lua_istable(lua, -1) || nesting > kJsonNestingMax) return;
  luaL_checkstack(lua, LUA_MINSTACK, "too deep a table");
  end_if_due(lua);
  lua_pushnil(lua);
  while (lua_next(lua, -2) != 0) {
    measure(lua, nesting + 1, bytes);
    lua_pop(lua, 1);
    if (lua_type(lua, -1) == LUA_TSTRING) *bytes += kEscapedBytes * lua_objlen(lua, -1);
    if (*bytes > kEncodedBytesMax) return lua_pop(lua, 1);
  }
}

// Runs the library's function, the second upvalue, in this function's own stack frame, so that its
// errors say where the script called it. The first upvalue, the library's settings, is for that
// function.
int call_library(lua_State* lua) {
  return lua_tocfunction(lua, lua_upvalueindex(2))(lua);
}

int encode(lua_State* lua) {
  luaL_checkany(lua, 1);
  lua_settop(lua, 1);
  size_t bytes = 0;
  measure(lua, 0, &bytes);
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
  return call_library(lua);
}

// Wraps a function of the library on top of the stack and adds it to the table below.
void offer_bounded(lua_State* lua, const char* name, lua_CFunction function) {
  lua_getfield(lua, -1, name);
  DYNO_CHECK(lua_getupvalue(lua, -1, 1) != nullptr);
  lua_insert(lua, -2);
  lua_pushcclosure(lua, function, 2);
  lua_setfield(lua, -3, name);
}

}  // namespace

void push_json_library(lua_State* lua) {
  lua_createtable(lua, 0, 3);
  lua_pushcfunction(lua, luaopen_cjson);
  lua_call(lua, 0, 1);
  offer_bounded(lua, "encode", encode);
  offer_bounded(lua, "decode", decode);
  lua_getfield(lua, -1, "null");
  lua_setfield(lua, -3, "null");
  lua_pop(lua, 1);
}

}  // namespace dyno
