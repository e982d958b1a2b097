// SPDX-License-Identifier: Apache-2.0
#include "engine/script/lua_sandbox.h"

#include <lua.hpp>

#include <cmath>
#include <ctime>
#include <string>

#include "engine/script/lua_bit.h"
#include "engine/script/lua_json.h"
#include "engine/script/lua_msgpack.h"
#include "engine/script/lua_struct.h"
#include "engine/script/lua_values.h"

namespace dyno {
namespace {

constexpr const char* kBaseFunctions[] = {
    "_VERSION", "assert",   "error",  "getmetatable", "ipairs", "next",
    "pairs",    "rawequal", "rawget", "rawset",       "select", "setmetatable",
    "tonumber", "tostring", "type",   "xpcall",       "gcinfo"};
// Matching recurses once per pattern item.
constexpr size_t kPatternBytesMax = 10000;
constexpr size_t kLoadedBytesMax = size_t{16} << 20;

// The globals' __index: (globals, name). Its upvalue maps names to values; for a library, to the
// metatable that makes an empty table a proxy for it.
int find_global(lua_State* lua) {
  lua_pushvalue(lua, 2);
  lua_rawget(lua, lua_upvalueindex(1));
  if (lua_isnil(lua, -1)) {
    const char* name = lua_tostring(lua, 2);
    return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'",
                      name == nullptr ? luaL_typename(lua, 2) : name);
  }
  if (lua_istable(lua, -1)) {
    lua_newtable(lua);
    lua_insert(lua, -2);
    lua_setmetatable(lua, -2);
  }
  lua_pushvalue(lua, 2);
  lua_pushvalue(lua, -2);
  lua_rawset(lua, 1);
  return 1;
}

// Turns two mistakes into errors that would otherwise go unnoticed: a forgotten `local`, and a
// change of a library.
int refuse_change(lua_State* lua) {
  return luaL_error(lua, "Attempt to modify a readonly table");
}

// pcall, but returns the text of errors that redis.call has raised as a table.
int call_protected(lua_State* lua) {
  luaL_checkany(lua, 1);
  if (lua_pcall(lua, lua_gettop(lua) - 1, LUA_MULTRET, 0) == 0) {
    luaL_checkstack(lua, 1, "too many results");
    lua_pushboolean(lua, 1);
    lua_insert(lua, 1);
    return lua_gettop(lua);
  }
  if (lua_istable(lua, -1)) {
    lua_pushliteral(lua, "err");
    lua_rawget(lua, -2);
    lua_isstring(lua, -1) ? lua_replace(lua, -2) : lua_pop(lua, 1);
  }
  lua_pushboolean(lua, 0);
  lua_insert(lua, -2);
  return 2;
}

int load_string(lua_State* lua) {
  size_t size = 0;
  const char* text = luaL_checklstring(lua, 1, &size);
  luaL_optstring(lua, 2, text);
  if (load_text(lua, text, size, lua_isnoneornil(lua, 2) ? 1 : 2)) return 1;
  lua_pushnil(lua);
  lua_insert(lua, -2);
  return 2;
}

// load(function [, name]): the function returns the text piece by piece.
int load_pieces(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TFUNCTION);
  luaL_optstring(lua, 2, "=(load)");
  std::string text;
  for (;;) {
    lua_pushvalue(lua, 1);
    lua_call(lua, 0, 1);
    std::string_view piece = text_at(lua, -1);
    if (piece.empty()) break;
    if (text.size() + piece.size() > kLoadedBytesMax) return luaL_error(lua, "too long a chunk");
    text += piece;
    lua_pop(lua, 1);
  }
  lua_pop(lua, 1);
  lua_pushliteral(lua, "=(load)");
  if (load_text(lua, text.data(), text.size(), lua_isstring(lua, 2) ? 2 : -1)) return 1;
  lua_pushnil(lua);
  lua_insert(lua, -2);
  return 2;
}

// Replaces unpack of Lua 5.1, which miscounts ranges beyond an int and overruns its stack.
int unpack(lua_State* lua) {
  constexpr double kIndexMax = 1 << 30;
  luaL_checktype(lua, 1, LUA_TTABLE);
  double first = luaL_optnumber(lua, 2, 1);
  double last = luaL_optnumber(lua, 3, static_cast<double>(lua_objlen(lua, 1)));
  if (!(first <= last)) return 0;
  bool is_sane = first >= -kIndexMax && last <= kIndexMax && last - first < LUAI_MAXCSTACK;
  int count = is_sane ? static_cast<int>(last) - static_cast<int>(first) + 1 : 0;
  if (!is_sane || lua_checkstack(lua, count) == 0) {
    return luaL_error(lua, "too many results to unpack");
  }
  for (int i = 0; i < count; ++i) lua_rawgeti(lua, 1, static_cast<int>(first) + i);
  return count;
}

// Runs Lua's function in the upvalue, unless the pattern could exhaust the thread's stack. It uses
// this function's own stack frame, so that its errors say where the script called it.
int match_bounded(lua_State* lua) {
  size_t size = 0;
  luaL_checkstring(lua, 1);
  luaL_checklstring(lua, 2, &size);
  if (size > kPatternBytesMax) return luaL_error(lua, "pattern too long");
  return run_wrapped(lua);
}

// Runs Lua's collectgarbage, the upvalue, but ignores settings: they would outlast the script.
int collect_garbage(lua_State* lua) {
  end_if_due(lua);
  const std::string_view option = luaL_optstring(lua, 1, "");
  if (option == "stop" || option == "setpause" || option == "setstepmul") {
    lua_pushinteger(lua, 0);
    return 1;
  }
  return run_wrapped(lua);
}

ScriptRandom& random_of(lua_State* lua) {
  return *static_cast<ScriptRandom*>(lua_touserdata(lua, lua_upvalueindex(1)));
}

int draw_random(lua_State* lua) {
  double drawn = random_of(lua).draw();
  int arguments = lua_gettop(lua);
  if (arguments > 2) return luaL_error(lua, "wrong number of arguments");
  if (arguments > 0) {
    double low = arguments == 1 ? 1 : luaL_checkint(lua, 1);
    double high = luaL_checkint(lua, arguments);
    luaL_argcheck(lua, low <= high, arguments, "interval is empty");
    drawn = std::floor(drawn * (high - low + 1)) + low;
  }
  lua_pushnumber(lua, drawn);
  return 1;
}

int seed_random(lua_State* lua) {
  random_of(lua).seed(luaL_checkint(lua, 1));
  return 0;
}

int processor_seconds(lua_State* lua) {
  lua_pushnumber(lua, static_cast<double>(std::clock()) / CLOCKS_PER_SEC);
  return 1;
}

void open_library(lua_State* lua, lua_CFunction open, const char* name) {
  lua_pushcfunction(lua, open);
  lua_pushstring(lua, name);
  lua_call(lua, 1, 0);
}

// Sets a function of the library on top of the stack.
void set_function(lua_State* lua, const char* name, lua_CFunction function) {
  lua_pushcfunction(lua, function);
  lua_setfield(lua, -2, name);
}

void set_random(lua_State* lua, const char* name, lua_CFunction function, ScriptRandom* random) {
  lua_pushlightuserdata(lua, random);
  lua_pushcclosure(lua, function, 1);
  lua_setfield(lua, -2, name);
}

void remove_field(lua_State* lua, const char* name) {
  lua_pushnil(lua);
  lua_setfield(lua, -2, name);
}

// Copies one of Lua's own globals to the table on top of the stack.
void offer(lua_State* lua, const char* name) {
  lua_getfield(lua, LUA_GLOBALSINDEX, name);
  lua_setfield(lua, -2, name);
}

// Replaces the value on top of the stack with a read-only metatable that has it as __index.
void make_metatable(lua_State* lua) {
  lua_createtable(lua, 0, 3);
  lua_insert(lua, -2);
  lua_setfield(lua, -2, "__index");
  set_function(lua, "__newindex", refuse_change);
  lua_pushboolean(lua, 0);
  lua_setfield(lua, -2, "__metatable");
}

// The same for a table in which a missing name is an error.
void make_strict_metatable(lua_State* lua) {
  lua_pushcclosure(lua, find_global, 1);
  make_metatable(lua);
}

// Pops the library on top of the stack. Scripts see it through a proxy table of their own, so they
// cannot change it.
void offer_library(lua_State* lua, const char* name) {
  make_metatable(lua);
  lua_setfield(lua, -2, name);
}

void bound_strings(lua_State* lua) {
  lua_getfield(lua, LUA_GLOBALSINDEX, "string");
  remove_field(lua, "dump");
  // gfind is the old name of gmatch.
  for (const char* name : {"find", "match", "gmatch", "gfind", "gsub"}) {
    wrap_function(lua, name, match_bounded);
  }
  lua_pop(lua, 1);
  // All scripts share the metatable of strings, so hide it from them.
  lua_pushliteral(lua, "");
  lua_getmetatable(lua, -1);
  lua_pushboolean(lua, 0);
  lua_setfield(lua, -2, "__metatable");
  lua_pop(lua, 2);
}

}  // namespace

double ScriptRandom::draw() {
  constexpr uint64_t kMask = (uint64_t{1} << 48) - 1;
  state_ = (state_ * 0x5DEECE66D + 0xB) & kMask;
  constexpr uint64_t kEnd = INT32_MAX;
  return static_cast<double>((state_ >> 17) % kEnd) / static_cast<double>(kEnd);
}

void wrap_function(lua_State* lua, const char* name, lua_CFunction wrapper) {
  lua_getfield(lua, -1, name);
  lua_pushcclosure(lua, wrapper, 1);
  lua_setfield(lua, -2, name);
}

int run_wrapped(lua_State* lua, int upvalue) {
  return lua_tocfunction(lua, lua_upvalueindex(upvalue))(lua);
}

void open_sandbox(lua_State* lua, ScriptRandom* random, JsonSettings* json,
                  void (*guard)(lua_State*)) {
  open_library(lua, luaopen_base, "");
  open_library(lua, luaopen_table, LUA_TABLIBNAME);
  open_library(lua, luaopen_string, LUA_STRLIBNAME);
  open_library(lua, luaopen_math, LUA_MATHLIBNAME);
  bound_strings(lua);
  guard(lua);

  lua_newtable(lua);
  lua_insert(lua, -2);
  offer_library(lua, "redis");
  for (const char* name : kBaseFunctions) offer(lua, name);
  set_function(lua, "pcall", call_protected);
  set_function(lua, "load", load_pieces);
  set_function(lua, "loadstring", load_string);
  set_function(lua, "unpack", unpack);
  offer(lua, "collectgarbage");
  wrap_function(lua, "collectgarbage", collect_garbage);
  for (const char* name : {"string", "table", "coroutine"}) {
    lua_getfield(lua, LUA_GLOBALSINDEX, name);
    offer_library(lua, name);
  }
  lua_getfield(lua, LUA_GLOBALSINDEX, "math");
  set_random(lua, "random", draw_random, random);
  set_random(lua, "randomseed", seed_random, random);
  offer_library(lua, "math");
  lua_newtable(lua);
  set_function(lua, "clock", processor_seconds);
  offer_library(lua, "os");
  push_json_library(lua, json);
  offer_library(lua, "cjson");
  push_msgpack_library(lua);
  offer_library(lua, "cmsgpack");
  push_struct_library(lua);
  offer_library(lua, "struct");
  push_bit_library(lua);
  offer_library(lua, "bit");
  make_strict_metatable(lua);
}

void make_loading_globals(lua_State* lua) {
  make_strict_metatable(lua);
  lua_createtable(lua, 0, 1);
  lua_insert(lua, -2);
  lua_setfield(lua, -2, "redis");
  make_strict_metatable(lua);
  lua_newtable(lua);
  lua_insert(lua, -2);
  lua_setmetatable(lua, -2);
}

void end_loading(lua_State* lua, int metatable) {
  lua_pushnil(lua);
  lua_setmetatable(lua, -2);
  remove_field(lua, "redis");
  make_globals(lua, metatable);
}

void make_globals(lua_State* lua, int metatable) {
  lua_pushvalue(lua, -1);
  lua_setfield(lua, -2, "_G");
  lua_rawgeti(lua, LUA_REGISTRYINDEX, metatable);
  lua_setmetatable(lua, -2);
}

// The name must stay on the stack, or Lua 5.1 may free it during compilation.
bool load_text(lua_State* lua, const char* text, size_t size, int name) {
  if (size > 0 && *text == *LUA_SIGNATURE) {
    lua_pushliteral(lua, "compiled code is not loaded");
    return false;
  }
  return luaL_loadbuffer(lua, text, size, lua_tostring(lua, name)) == 0;
}

void end_if_due(lua_State* lua) {
  lua_Hook look = lua_gethook(lua);
  if (look != nullptr) look(lua, nullptr);
}

}  // namespace dyno
