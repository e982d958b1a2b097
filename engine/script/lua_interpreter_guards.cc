// SPDX-License-Identifier: Apache-2.0
//
// Replacements for those of Lua's functions with which a script could evade its end, or end the
// process (lua_interpreter.h). Each has the original as an upvalue.
#include <lua.hpp>

#include <utility>

#include "engine/script/lua_interpreter.h"
#include "engine/script/lua_sandbox.h"

namespace dyno {

void LuaInterpreter::guard_functions(lua_State* lua) {
  lua_pushvalue(lua, LUA_GLOBALSINDEX);
  wrap_function(lua, "xpcall", call_with_handler);
  lua_getfield(lua, -1, "coroutine");
  wrap_function(lua, "create", create_coroutine);
  wrap_function(lua, "wrap", wrap_coroutine);
  wrap_function(lua, "resume", resume_coroutine);
  lua_pop(lua, 2);
  // lua_resume() makes these strings where nothing would catch a lack of memory.
  for (const char* text : {"C stack overflow", "error in error handling"}) {
    lua_pushstring(lua, text);
    luaL_ref(lua, LUA_REGISTRYINDEX);
  }
}

int LuaInterpreter::call_with_handler(lua_State* lua) {
  if (lua_isfunction(lua, 2)) {
    lua_settop(lua, 2);
    lua_pushcclosure(lua, handle_error, 1);
  }
  return run_wrapped(lua);
}

// The error that ends a script comes from a hook, and no hook would interrupt its handler.
int LuaInterpreter::handle_error(lua_State* lua) {
  if (of_thread().active_->is_ending) return 1;
  lua_pushvalue(lua, lua_upvalueindex(1));
  lua_insert(lua, 1);
  lua_call(lua, 1, 1);
  return 1;
}

// Each coroutine counts its own instructions, and may start others before its first check is due.
int LuaInterpreter::create_coroutine(lua_State* lua) {
  constexpr uint32_t kCoroutinesPerLook = 256;
  LuaInterpreter& self = of_thread();
  if (self.active_->is_ending || ++self.coroutines_ % kCoroutinesPerLook == 0) {
    on_count(lua, nullptr);
  }
  return run_wrapped(lua);
}

// Lua's own result expects the coroutine as the first upvalue.
int LuaInterpreter::wrap_coroutine(lua_State* lua) {
  create_coroutine(lua);
  lua_getupvalue(lua, -1, 1);
  lua_insert(lua, -2);
  lua_pushcclosure(lua, resume_wrapped, 2);
  return 1;
}

int LuaInterpreter::resume_coroutine(lua_State* lua) {
  if (lua_State* coroutine = lua_tothread(lua, 1)) {
    of_thread().grow_stack(lua, coroutine, lua_gettop(lua) - 1);
  }
  return run_wrapped(lua);
}

int LuaInterpreter::resume_wrapped(lua_State* lua) {
  of_thread().grow_stack(lua, lua_tothread(lua, lua_upvalueindex(1)), lua_gettop(lua));
  return run_wrapped(lua, 2);
}

// Nothing catches the errors of a coroutine that does not run: Lua would call exit().
void LuaInterpreter::grow_stack(lua_State* lua, lua_State* coroutine, int count) {
  const size_t bytes_max = std::exchange(bytes_max_, SIZE_MAX);
  if (bytes_ <= bytes_max) lua_checkstack(coroutine, count);
  bytes_max_ = bytes_max;
  if (bytes_ > bytes_max) luaL_error(lua, "not enough memory");
}

}  // namespace dyno
