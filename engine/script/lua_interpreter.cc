// SPDX-License-Identifier: Apache-2.0
#include "engine/script/lua_interpreter.h"

#include <lua.hpp>

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <utility>

#include "engine/keyspace/keyspace.h"
#include "engine/script/lua_string_hash.h"
#include "engine/script/lua_values.h"
#include "engine/script/sha1.h"
#include "engine/script/shebang.h"
#include "protocol/check.h"
#include "protocol/number.h"
#include "protocol/redis_version.h"

// This needs the build of Lua whose errors are C++ exceptions (meson.build): functions that Lua
// calls may have objects with destructors when they raise an error.

namespace dyno {
namespace {

// Garbage that may remain after a run.
constexpr size_t kGarbageBytesMax = size_t{4} << 20;
constexpr size_t kReplyBytesKept = size_t{64} << 10;
// Compiled scripts are forgotten when there are so many, or that many that take so much memory.
constexpr size_t kCompiledMax = 4096;
constexpr size_t kCompiledMany = 512;
constexpr size_t kCompiledBytesMax = size_t{32} << 20;
// Of one call of redis.log; the rest is cut off.
constexpr size_t kLogBytesMax = 4096;
// Instructions between two checks of whether the script must end: about a millisecond.
constexpr int kInstructionsMax = 100'000;

std::atomic<int64_t> all_bytes{0};  // Memory of all interpreters.

struct Chunk {
  std::string_view text;
  int function = 0;
};

void push_texts(lua_State* lua, Args texts) {
  lua_createtable(lua, static_cast<int>(texts.size()), 0);
  for (size_t i = 0; i < texts.size(); ++i) {
    push_text(lua, texts[i]);
    lua_rawseti(lua, -2, static_cast<int>(i) + 1);
  }
}

void set_global(lua_State* lua, const char* name, Args texts) {
  lua_pushstring(lua, name);
  push_texts(lua, texts);
  lua_rawset(lua, LUA_GLOBALSINDEX);
}

int redis_sha1hex(lua_State* lua) {
  if (lua_gettop(lua) != 1) return raise_error(lua, "ERR wrong number of arguments");
  push_text(lua, sha1_hex(text_at(lua, 1)));
  return 1;
}

// redis.error_reply and redis.status_reply return errors about their arguments instead of raising
// them, as in Redis.
bool has_one_text(lua_State* lua) {
  if (lua_gettop(lua) == 1 && lua_type(lua, 1) == LUA_TSTRING) return true;
  push_error(lua, "ERR wrong number or type of arguments");
  return false;
}

int redis_error_reply(lua_State* lua) {
  if (!has_one_text(lua)) return 1;
  std::string_view text = text_at(lua, 1);
  if (text.starts_with('-')) text.remove_prefix(1);
  text = text.substr(0, text.find_last_not_of("\r\n") + 1);
  // A single word is the message, not an error code.
  bool has_code = text.find(' ') != std::string_view::npos;
  push_error(lua, has_code ? std::string(text) : "ERR " + std::string(text));
  return 1;
}

int redis_status_reply(lua_State* lua) {
  if (!has_one_text(lua)) return 1;
  lua_createtable(lua, 0, 1);
  lua_pushvalue(lua, 1);
  lua_setfield(lua, -2, "ok");
  return 1;
}

// For scripts written for old versions of Redis: here, this is always the case.
int redis_replicate_commands(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}

// These two do what they do in Redis outside its debugger.
int redis_breakpoint(lua_State* lua) {
  lua_pushboolean(lua, 0);
  return 1;
}

int redis_debug(lua_State*) {
  return 0;
}

constexpr lua_Integer kReplicateAll = 3;

int redis_set_repl(lua_State* lua) {
  if (lua_gettop(lua) != 1) return raise_error(lua, "ERR redis.set_repl() requires one argument.");
  if (lua_tointeger(lua, 1) == kReplicateAll) return 0;
  return raise_error(lua,
                     "ERR redis.set_repl() takes REPL_ALL only: all that is written is replicated");
}

}  // namespace

LuaInterpreter& LuaInterpreter::of_thread() {
  static thread_local LuaInterpreter interpreter;
  return interpreter;
}

int64_t LuaInterpreter::memory_bytes() {
  return all_bytes.load(std::memory_order_relaxed);
}

LuaInterpreter::LuaInterpreter() {
  // The random numbers differ between threads and between starts.
  static std::atomic<uint32_t> threads{0};
  random_.seed(static_cast<int32_t>(element_seed() + threads.fetch_add(1) * 0x9e3779b9U));
  lua_ = lua_newstate(allocate, this);
  DYNO_CHECK(lua_ != nullptr && lua_cpcall(lua_, open, this) == 0);
}

LuaInterpreter::~LuaInterpreter() {
  lua_close(lua_);
  publish_bytes();
}

void LuaInterpreter::publish_bytes() {
  const size_t change = bytes_ - std::exchange(published_bytes_, bytes_);
  all_bytes.fetch_add(static_cast<int64_t>(change), std::memory_order_relaxed);
}

void* LuaInterpreter::allocate(void* interpreter, void* block, size_t old_size, size_t size) {
  auto& self = *static_cast<LuaInterpreter*>(interpreter);
  if (size == 0) {
    std::free(block);
    self.bytes_ -= old_size;
    return nullptr;
  }
  if (size > old_size && self.bytes_ + (size - old_size) > self.bytes_max_) return nullptr;
  void* moved = std::realloc(block, size);
  if (moved != nullptr) self.bytes_ += size - old_size;
  return moved;
}

void LuaInterpreter::push_basic_api(lua_State* lua) {
  lua_newtable(lua);
  lua_pushcfunction(lua, redis_log);
  lua_setfield(lua, -2, "log");
  push_text(lua, announced_redis_version());
  lua_setfield(lua, -2, "REDIS_VERSION");
  lua_pushinteger(lua, redis_version_number(announced_redis_version()).value_or(0));
  lua_setfield(lua, -2, "REDIS_VERSION_NUM");
  int level = 0;
  for (const char* name : {"LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING"}) {
    lua_pushinteger(lua, level++);
    lua_setfield(lua, -2, name);
  }
}

int LuaInterpreter::open(lua_State* lua) {
  auto& self = *static_cast<LuaInterpreter*>(lua_touserdata(lua, 1));
  check_string_hash(lua);
  static constexpr luaL_Reg kFunctions[] = {
      {"call", redis_call},
      {"pcall", redis_pcall},
      {"setresp", redis_setresp},
      {"sha1hex", redis_sha1hex},
      {"error_reply", redis_error_reply},
      {"status_reply", redis_status_reply},
      {"replicate_commands", redis_replicate_commands},
      {"set_repl", redis_set_repl},
      {"acl_check_cmd", redis_acl_check_cmd},
      {"breakpoint", redis_breakpoint},
      {"debug", redis_debug},
  };
  push_basic_api(lua);
  for (const luaL_Reg& each : kFunctions) {
    lua_pushcfunction(lua, each.func);
    lua_setfield(lua, -2, each.name);
  }
  static constexpr std::pair<const char*, lua_Integer> kReplicas[] = {{"REPL_NONE", 0},
                                                                      {"REPL_AOF", 1},
                                                                      {"REPL_SLAVE", 2},
                                                                      {"REPL_REPLICA", 2},
                                                                      {"REPL_ALL", kReplicateAll}};
  for (const auto& [name, value] : kReplicas) {
    lua_pushinteger(lua, value);
    lua_setfield(lua, -2, name);
  }
  open_sandbox(lua, &self.random_, &self.json_, guard_functions);
  self.globals_metatable_ = luaL_ref(lua, LUA_REGISTRYINDEX);
  return 0;
}

void LuaInterpreter::forget_stale() {
  uint64_t edition = script_library().edition();
  // What was compiled, also in vain, must not use up the memory of all later scripts.
  const bool is_crowded = bytes_ > kLuaBytesMax / 2;
  const size_t count_max = bytes_ > kCompiledBytesMax ? kCompiledMany : kCompiledMax;
  if (edition == edition_ && compiled_.size() <= count_max && !is_crowded) return;
  for (const auto& each : compiled_) luaL_unref(lua_, LUA_REGISTRYINDEX, each->function);
  by_text_.clear();
  by_name_.clear();
  compiled_.clear();
  edition_ = edition;
  collect_all();
  publish_bytes();
}

const LuaInterpreter::Compiled* LuaInterpreter::keep(std::shared_ptr<const Script> script,
                                                     int function) {
  compiled_.push_back(std::make_unique<Compiled>(Compiled{std::move(script), function}));
  const Compiled* compiled = compiled_.back().get();
  by_text_[compiled->script->text] = compiled;
  by_name_[compiled->script->name] = compiled;
  return compiled;
}

int LuaInterpreter::compile(lua_State* lua) {
  auto& chunk = *static_cast<Chunk*>(lua_touserdata(lua, 1));
  lua_pushliteral(lua, "@user_script");
  if (!load_text(lua, chunk.text.data(), chunk.text.size(), -1)) return lua_error(lua);
  chunk.function = luaL_ref(lua, LUA_REGISTRYINDEX);
  return 0;
}

const LuaInterpreter::Compiled* LuaInterpreter::learn(std::string_view text, std::string* error) {
  forget_stale();
  auto found = by_text_.find(text);
  if (found != by_text_.end()) return found->second;
  const Shebang shebang = read_script_shebang(text);
  if (!shebang.error.empty()) {
    *error = shebang.error;
    return nullptr;
  }
  Chunk chunk{shebang.body};
  bytes_max_ = kLuaBytesMax;
  int status = lua_cpcall(lua_, compile, &chunk);
  bytes_max_ = SIZE_MAX;
  publish_bytes();
  if (status == 0) return keep(script_library().add(text, shebang.flags), chunk.function);
  *error = "ERR Error compiling script (new function): " + std::string(text_at(lua_, -1));
  lua_settop(lua_, 0);
  return nullptr;
}

const LuaInterpreter::Compiled* LuaInterpreter::find(std::string_view name) {
  forget_stale();
  auto found = by_name_.find(name);
  if (found != by_name_.end()) return found->second;
  std::shared_ptr<const Script> script = script_library().find(name);
  std::string error;
  return script == nullptr ? nullptr : learn(script->text, &error);
}

bool LuaInterpreter::run(const Request& request, ScriptCommands& commands, Reply& reply) {
  size_t begun = reply.begin();
  Active active{request, commands, reply};
  active_ = &active;
  lua_sethook(lua_, on_count, LUA_MASKCOUNT, kInstructionsMax);
  run_.begin(request.ms_max);
  json_.begin_run(request.json_of);
  // The limit applies only during a script's run: nobody would catch the error outside of it.
  bytes_max_ = kLuaBytesMax;
  int status = lua_cpcall(lua_, run_protected, this);
  bytes_max_ = SIZE_MAX;
  // SCRIPT KILL has answered OK, so the script must neither return its result nor begin anew.
  if (!run_.begin_writing()) {
    active.is_ending = true;
    active.why = run_.why_end();
  }
  run_.end();
  active_ = nullptr;
  bool is_broken_off = active.is_ending && active.why.empty();
  if (!is_broken_off) json_.publish();
  if (active.is_ending || status != 0) {
    reply.rewind(begun);
    std::string why =
        active.is_ending ? std::string(active.why) : "ERR " + std::string(text_at(lua_, -1));
    if (!is_broken_off) reply.error(why + " script: " + request.compiled.script->name);
  }
  lua_settop(lua_, 0);
  drop_globals(request.compiled.function);
  command_reply_.clear();
  command_reply_.shrink(kReplyBytesKept);
  collect_garbage();
  return !is_broken_off;
}

void LuaInterpreter::collect_all() {
  // A cycle only halves Lua's buffer for concatenations, and its table of strings.
  for (size_t before = SIZE_MAX; bytes_ < before - before / 8;) {
    before = bytes_;
    lua_gc(lua_, LUA_GCCOLLECT, 0);
  }
  // Compiled scripts may stay for long, so the limit must leave enough memory for running scripts.
  garbage_from_ = std::min(2 * bytes_ + kGarbageBytesMax, kLuaBytesMax / 2);
}

void LuaInterpreter::collect_garbage() {
  if (bytes_ > garbage_from_) collect_all();
  // The variables of libraries must not use up the memory of all later scripts.
  if (bytes_ > kLuaBytesMax / 2) {
    forget_libraries();
    collect_all();
  }
  publish_bytes();
}

void LuaInterpreter::drop_globals(int function) {
  lua_rawgeti(lua_, LUA_REGISTRYINDEX, function);
  lua_rawgeti(lua_, LUA_REGISTRYINDEX, globals_metatable_);
  lua_pushvalue(lua_, -1);
  lua_replace(lua_, LUA_GLOBALSINDEX);
  if (lua_isfunction(lua_, -2)) lua_setfenv(lua_, -2);
  lua_settop(lua_, 0);
}

int LuaInterpreter::run_protected(lua_State* lua) {
  auto& self = *static_cast<LuaInterpreter*>(lua_touserdata(lua, 1));
  Active& active = *self.active_;
  const Request& request = active.request;
  lua_settop(lua, 0);
  lua_pushcfunction(lua, describe_error);
  lua_rawgeti(lua, LUA_REGISTRYINDEX, request.compiled.function);
  // Functions created by load() get the globals of the thread.
  lua_createtable(lua, 0, 8);
  make_globals(lua, self.globals_metatable_);
  lua_replace(lua, LUA_GLOBALSINDEX);
  if (lua_istable(lua, 2)) {
    lua_getfield(lua, 2, request.compiled.script->name.c_str());
    lua_replace(lua, 2);
    push_texts(lua, request.keys);
    push_texts(lua, request.arguments);
  } else {
    set_global(lua, "KEYS", request.keys);
    set_global(lua, "ARGV", request.arguments);
    lua_pushvalue(lua, LUA_GLOBALSINDEX);
    lua_setfenv(lua, 2);
  }
  int status = lua_pcall(lua, lua_gettop(lua) - 2, 1, 1);
  // describe_error() did not run or failed: memory or stack were exhausted.
  if (status != 0 && status != LUA_ERRRUN) return lua_error(lua);
  if (status == LUA_ERRRUN) {
    active.reply.error(text_at(lua, -1));
  } else if (!reply_value(lua, active.reply, active.version)) {
    lua_pushliteral(lua, "the reply is too long");
    return lua_error(lua);
  }
  return 0;
}

// Adds where an error was raised, as Redis does: "... script: <SHA-1>, on @user_script:<line>."
int LuaInterpreter::describe_error(lua_State* lua) {
  std::string text = error_text(lua, 1);
  text += " script: " + of_thread().active_->request.compiled.script->name;
  lua_Debug place = {};
  // Lua's own C functions come first.
  for (int level = 1; level <= 3 && lua_getstack(lua, level, &place) != 0; ++level) {
    lua_getinfo(lua, "Sl", &place);
    if (*place.what == 'C') continue;
    bool is_named = *place.source == '@';
    text.append(", on ").append(is_named ? place.source : place.short_src);
    text += ":" + std::to_string(place.currentline) + ".";
    break;
  }
  push_text(lua, text);
  return 1;
}

void LuaInterpreter::on_count(lua_State* lua, lua_Debug*) {
  LuaInterpreter& self = of_thread();
  std::string_view why = self.active_->is_ending ? self.active_->why : self.run_.why_end();
  if (self.active_->is_ending || !why.empty()) self.end_script(lua, why);
  self.active_->commands.note_progress();
}

int LuaInterpreter::end_script(lua_State* lua, std::string_view why) {
  active_->is_ending = true;
  active_->why = why;
  // If the script catches the error, it ends at the next instruction. A coroutine has its own hook,
  // and its errors are caught outside of it, so set both.
  lua_sethook(lua, on_count, LUA_MASKCOUNT, 1);
  lua_sethook(lua_, on_count, LUA_MASKCOUNT, 1);
  return raise_error(lua, why);
}

int LuaInterpreter::redis_call(lua_State* lua) {
  return of_thread().run_command(lua, /*raises=*/true);
}

int LuaInterpreter::redis_pcall(lua_State* lua) {
  return of_thread().run_command(lua, /*raises=*/false);
}

std::string_view LuaInterpreter::read_command(lua_State* lua) {
  int count = lua_gettop(lua);
  args_.clear();
  if (count == 0) return "ERR Please specify at least one argument for this redis lib call";
  size_t bytes = 0;
  for (int i = 1; i <= count; ++i) {
    if (lua_type(lua, i) == LUA_TNUMBER) {
      // Adding 0.0 turns -0 into 0; commands would not accept "-0" as an integer.
      push_text(lua, format_double(lua_tonumber(lua, i) + 0.0));
      lua_replace(lua, i);
    }
    if (lua_isstring(lua, i) == 0) {
      return "ERR Lua redis lib command arguments must be strings or integers";
    }
    bytes += args_.emplace_back(text_at(lua, i)).size();
  }
  // One string may be passed thousands of times.
  return bytes > kLuaBytesMax ? "ERR The command has more bytes than a script may use" : "";
}

int LuaInterpreter::run_command(lua_State* lua, bool raises) {
  const std::string_view mistake = read_command(lua);
  if (!mistake.empty()) {
    push_error(lua, mistake);
    return raises ? lua_error(lua) : 1;
  }
  if (active_->is_ending) return end_script(lua, active_->why);
  command_reply_.clear();
  Reply reply(&command_reply_, active_->version);
  reply.set_bytes_max(kLuaBytesMax);
  if (!active_->commands.run(args_, reply)) return end_script(lua, run_.why_end());
  if (reply.take_cut()) {
    command_reply_.clear();
    push_error(lua, "ERR The reply has more bytes than a script may use");
    return raises ? lua_error(lua) : 1;
  }
  std::string_view bytes = command_reply_.view();
  bool has_failed = bytes.starts_with('-');
  lua_settop(lua, 0);
  push_reply(lua, &bytes);
  return has_failed && raises ? lua_error(lua) : 1;
}

int LuaInterpreter::redis_acl_check_cmd(lua_State* lua) {
  using Check = ScriptCommands::Check;
  LuaInterpreter& self = of_thread();
  const std::string_view mistake = self.read_command(lua);
  if (!mistake.empty()) return raise_error(lua, mistake);
  const Check check = self.active_->commands.check(self.args_);
  if (check == Check::kUnknown) {
    return raise_error(lua, "ERR Invalid command passed to redis.acl_check_cmd()");
  }
  if (check == Check::kWrongArity) {
    return raise_error(lua, "ERR Wrong number of args for redis.acl_check_cmd()");
  }
  lua_pushboolean(lua, check == Check::kAllowed);
  return 1;
}

int LuaInterpreter::redis_log(lua_State* lua) {
  int count = lua_gettop(lua);
  if (count < 2) return raise_error(lua, "ERR redis.log() requires two arguments or more.");
  if (lua_isnumber(lua, 1) == 0) {
    return raise_error(lua, "ERR First argument must be a number (log level).");
  }
  lua_Number level = lua_tonumber(lua, 1);
  if (!(level >= 0 && level <= 3)) return raise_error(lua, "ERR Invalid debug level.");
  std::string text;
  for (int i = 2; i <= count && text.size() < kLogBytesMax; ++i) {
    if (i > 2) text += ' ';
    text += text_at(lua, i).substr(0, kLogBytesMax - text.size());
  }
  const LuaInterpreter& self = of_thread();
  if (self.loading_ == nullptr) {
    self.active_->commands.log(static_cast<int>(level), text);
  } else if (self.loading_->options.log) {
    self.loading_->options.log(static_cast<int>(level), text);
  }
  return 0;
}

int LuaInterpreter::redis_setresp(lua_State* lua) {
  if (lua_gettop(lua) != 1) return raise_error(lua, "ERR redis.setresp() requires one argument.");
  lua_Number version = lua_tonumber(lua, 1);
  if (version != 2 && version != 3) return raise_error(lua, "ERR RESP version must be 2 or 3.");
  of_thread().active_->version = static_cast<int>(version);
  return 0;
}

}  // namespace dyno
