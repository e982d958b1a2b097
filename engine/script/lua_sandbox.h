// SPDX-License-Identifier: Apache-2.0
//
// What Lua offers to scripts: its libraries, except for functions that reach files, the process or
// other scripts.
//
// Every run has its own table of globals and sees the libraries through proxy tables, so nothing
// that a script changes is visible to the next one. The functions of a library share one table.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>

struct lua_State;

namespace dyno {

class JsonSettings;

// Memory limit for a script.
inline constexpr size_t kLuaBytesMax = size_t{256} << 20;

// Numbers for math.random, the same as in Redis after the same math.randomseed(). A script
// continues the sequence of the previous one on its thread. The algorithm is that of lrand48.
class ScriptRandom {
 public:
  void seed(int32_t seed) {
    state_ = static_cast<uint64_t>(static_cast<uint32_t>(seed)) << 16 | 0x330E;
  }
  // 0 <= number < 1.
  [[nodiscard]] double draw();
  // Returns the state that it had.
  uint64_t exchange(uint64_t state) { return std::exchange(state_, state); }
  [[nodiscard]] uint64_t state() const { return state_; }

 private:
  uint64_t state_ = 0;  // 48 bits.
};

// Opens the libraries and pushes the metatable for tables of globals. Pops the table on top of the
// stack, which scripts see as `redis`. `random` and `json` must outlive `lua`. `guard` may replace
// functions in Lua's own globals, before they are offered.
void open_sandbox(lua_State* lua, ScriptRandom* random, JsonSettings* json,
                  void (*guard)(lua_State*));
// Makes the table on top of the stack one of globals; `metatable` is a reference in the registry.
void make_globals(lua_State* lua, int metatable);
// Replaces the table on top of the stack with globals that have nothing but that table, as `redis`:
// all that a library of functions sees while it loads.
void make_loading_globals(lua_State* lua);
// Turns such globals, on top of the stack, into ordinary ones.
void end_loading(lua_State* lua, int metatable);
// Loads source text, but not compiled code, which could do anything to the process. Pushes the
// function, or pushes the error and returns false. The name of the chunk is on the stack at `name`.
[[nodiscard]] bool load_text(lua_State* lua, const char* text, size_t size, int name);
// Replaces a function of the table on top of the stack with `wrapper`, which gets the original as
// its upvalue.
void wrap_function(lua_State* lua, const char* name, int (*wrapper)(lua_State*));
// Runs that original in the wrapper's own stack frame, so that its errors say where the script has
// called it.
int run_wrapped(lua_State* lua, int upvalue = 1);
// Raises an error if the script must end. Lua checks this only between its instructions, so
// functions that may take long must call it.
void end_if_due(lua_State* lua);

}  // namespace dyno
