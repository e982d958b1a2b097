// SPDX-License-Identifier: Apache-2.0
//
// Runs scripts. Every thread has its own interpreter, with the scripts that it has compiled, and
// runs one script at a time.
//
// A script can do no harm but use processor time: its memory is bounded, nothing that it changes in
// Lua is visible to the next one, and it accesses the data only through `ScriptCommands`. Only
// the settings of cjson last from run to run, and the variables of a library of functions, until
// the thread loads it again.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "engine/execution/session.h"
#include "engine/script/function_registry.h"
#include "engine/script/lua_json.h"
#include "engine/script/lua_sandbox.h"
#include "engine/script/script_library.h"
#include "engine/script/script_run.h"
#include "protocol/byte_buffer.h"
#include "protocol/resp_reply.h"

struct lua_Debug;

namespace dyno {

// What a script can reach outside Lua. The functions don't throw, since Lua would take an exception
// for an error of the script.
class ScriptCommands {
 public:
  virtual ~ScriptCommands() = default;
  // Implements redis.call. Returns false if the script must be aborted without a reply.
  [[nodiscard]] virtual bool run(Args args, Reply& reply) noexcept = 0;
  // Implements redis.acl_check_cmd.
  enum class Check : uint8_t { kAllowed, kDenied, kUnknown, kWrongArity };
  [[nodiscard]] virtual Check check(Args args) const noexcept = 0;
  // Implements redis.log; `level` ranges from 0 for debugging to 3 for warnings.
  virtual void log(int level, std::string_view text) noexcept = 0;
  // Called regularly while a script computes.
  virtual void note_progress() noexcept = 0;
};

class LuaInterpreter {
 public:
  struct Compiled {
    std::shared_ptr<const Script> script;
    // A reference in Lua's registry: to the script, or to a library's table of callbacks by name.
    int function;
  };
  struct Request {
    const Compiled& compiled;
    Args keys;
    Args arguments;
    int64_t ms_max;  // How long it may run before it writes; 0: forever.
    JsonSettings::Of json_of = JsonSettings::Of::kScripts;
  };

  struct LoadOptions {
    // The default is for a library that was accepted before, and must not fail on a busy machine.
    int64_t ms_max = 5000;
    std::function<void(int level, std::string_view text)> log;  // May be empty.
  };
  struct Loaded {
    FunctionSet::Library definition;  // Null after an error.
    int callbacks = 0;                // For Compiled::function.
    std::string error;
  };

  LuaInterpreter();
  ~LuaInterpreter();
  LuaInterpreter(const LuaInterpreter&) = delete;
  LuaInterpreter& operator=(const LuaInterpreter&) = delete;

  [[nodiscard]] static LuaInterpreter& of_thread();
  // The memory of all threads' interpreters, as of the last run of each.
  [[nodiscard]] static int64_t memory_bytes();

  // Compiles the script with this text, which EVALSHA knows from then on. Returns null if it does
  // not compile, and sets `error` to the reason.
  [[nodiscard]] const Compiled* learn(std::string_view text, std::string* error);
  // Finds a script by its SHA-1; null if it is unknown. The results of learn() and find() are valid
  // until the next call of either, or until a library is loaded.
  [[nodiscard]] const Compiled* find(std::string_view name);

  // Runs the code of a library, which registers its functions. The callbacks are valid until
  // another library is loaded or found, or a run ends.
  [[nodiscard]] Loaded load_library(std::string_view code, const LoadOptions& options);
  // The same, unless this thread has done so already.
  [[nodiscard]] Loaded find_library(std::string_view code);
  [[nodiscard]] Loaded find_library(const FunctionSet::Library& library);

  // Replies with the script's result or its error. Returns false if the script was aborted.
  [[nodiscard]] bool run(const Request& request, ScriptCommands& commands, Reply& reply);
  // The run of the present script.
  [[nodiscard]] ScriptRun& current() { return run_; }
  [[nodiscard]] ScriptRandom& random() { return random_; }

 private:
  struct Active {
    const Request& request;
    ScriptCommands& commands;
    Reply& reply;
    int version = 2;            // RESP version of redis.call's replies.
    bool is_ending = false;     // It must not run another instruction.
    std::string_view why = {};  // Empty: it is aborted without a reply.
  };

  struct Loading {
    const LoadOptions& options;
    FunctionLibrary& definition;
    std::string_view body;
    int64_t deadline_us;
    int callbacks;
    std::string error = {};
  };

  void publish_bytes();
  void collect_garbage();
  void collect_all();
  // Pushes the part of `redis` that scripts and loading libraries have in common.
  static void push_basic_api(lua_State* lua);
  static void* allocate(void* interpreter, void* block, size_t old_size, size_t size);
  // Functions that Lua calls.
  static int open(lua_State* lua);
  static int compile(lua_State* lua);
  static int run_protected(lua_State* lua);
  static int describe_error(lua_State* lua);
  static void on_count(lua_State* lua, lua_Debug* place);
  static int load_protected(lua_State* lua);
  static void on_loading_count(lua_State* lua, lua_Debug* place);
  static int redis_register_function(lua_State* lua);
  static int redis_call(lua_State* lua);
  static int redis_pcall(lua_State* lua);
  static int redis_acl_check_cmd(lua_State* lua);
  static int redis_log(lua_State* lua);
  static int redis_setresp(lua_State* lua);

  // lua_interpreter_guards.cc.
  static void guard_functions(lua_State* lua);
  static int call_with_handler(lua_State* lua);
  static int handle_error(lua_State* lua);
  static int create_coroutine(lua_State* lua);
  static int wrap_coroutine(lua_State* lua);
  static int resume_coroutine(lua_State* lua);
  static int resume_wrapped(lua_State* lua);
  // Makes room for `count` arguments of a coroutine, or raises an error in `lua`.
  void grow_stack(lua_State* lua, lua_State* coroutine, int count);

  const Compiled* keep(std::shared_ptr<const Script> script, int function);
  void forget_stale();
  void forget_stale_libraries();
  void forget_libraries();
  // Removes the references to the globals and the arguments of a run.
  void drop_globals(int function);
  // Fills args_ from the stack. Returns the error if that is no command line.
  [[nodiscard]] std::string_view read_command(lua_State* lua);
  [[nodiscard]] int run_command(lua_State* lua, bool raises);
  // Raises an error that the script cannot suppress with pcall.
  int end_script(lua_State* lua, std::string_view why);

  lua_State* lua_ = nullptr;
  size_t bytes_ = 0;
  size_t published_bytes_ = 0;  // Its share of memory_bytes().
  size_t bytes_max_ = SIZE_MAX;
  size_t garbage_from_ = 0;  // Above this size, garbage is collected after a run.
  ScriptRun run_;
  ScriptRandom random_;
  JsonSettings json_;
  int globals_metatable_ = 0;
  Active* active_ = nullptr;  // Null while no script runs.
  uint32_t coroutines_ = 0;   // Number of coroutines ever started.
  uint64_t edition_ = 0;      // Edition of the library that the compiled scripts are from.
  std::vector<std::unique_ptr<Compiled>> compiled_;
  std::unordered_map<std::string_view, const Compiled*> by_text_;
  std::unordered_map<std::string_view, const Compiled*> by_name_;
  Loading* loading_ = nullptr;  // Null while no library loads.
  std::vector<Loaded> libraries_;
  size_t library_bytes_ = 0;
  uint64_t registry_edition_ = 0;  // When libraries_ was last emptied.
  std::vector<std::string_view> args_;
  ByteBuffer command_reply_;
};

}  // namespace dyno
