// SPDX-License-Identifier: Apache-2.0
//
// Scripts: EVAL, FCALL and their variants run a script to its end under the locks of the slots of
// its KEYS, and commit its writes atomically, like those of a transaction. A script can use the
// keys that it was given, and those with the same hash tag: others are not locked, and may be on
// another node. If this node has all keys, a script may use any of them, and locks their
// slots too, unless its session forbids it (ScriptReach). A script over several nodes holds no
// slot, and passes its commands to RemoteCalls; it may have begun at one of them (script_trace.h).
#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/stats.h"
#include "engine/execution/command.h"
#include "engine/execution/command_names.h"
#include "engine/execution/context.h"
#include "engine/execution/executor.h"
#include "engine/execution/key_locks.h"
#include "engine/execution/lock_set.h"
#include "engine/execution/permissions.h"
#include "engine/script/lua_interpreter.h"
#include "engine/script/script_keys.h"
#include "engine/script/script_trace.h"
#include "engine/script/shebang.h"
#include "protocol/number.h"
#include "protocol/words.h"

namespace dyno {
namespace {

constexpr size_t kFirstKey = 3;
constexpr size_t kNameBytes = 40;
constexpr uint32_t kNeedsOtherLocks = kLocksAll | kLocksItself;

// Whether a command has visible effects although it changes no key.
bool publishes(const CommandSpec& spec) {
  return spec.name == "PUBLISH" || spec.name == "SPUBLISH";
}

bool calls_function(const CommandSpec& spec) {
  return spec.name.starts_with("FCALL");
}

bool lacks_memory(const Context& c, const Script& script) {
  return c.limits.maxmemory_bytes > 0 && c.session.lacks_memory && (script.flags & kAllowOom) == 0;
}

// Why the script's flags keep it from starting; empty if they do not.
std::string_view refuse_flags(const Context& c, const Script& script) {
  if ((script.flags & kNoCluster) != 0 && c.keyspace.hash_rule().tokens == TokenHash::kCrc16) {
    return "ERR Can not run script on cluster, 'no-cluster' flag is set.";
  }
  if ((script.flags & kDeclaresFlags) == 0 || (script.flags & kNoWrites) != 0) return {};
  if (lacks_memory(c, script)) return errors::kOutOfMemory;
  if ((c.spec->flags & kWrite) != 0) return {};
  return "ERR Can not execute a script with write flag using *_ro command.";
}

std::string_view error_text(std::string_view reply) {
  return reply.substr(1, reply.find('\r') - 1);
}

// Runs the commands of a script in the context of its EVAL.
class KeyCommands : public ScriptCommands {
 public:
  KeyCommands(Context& context, ScriptRun& run, const Script& script, Args keys, bool is_readonly)
      : context_(context),
        run_(run),
        script_(script),
        remote_(context.session.remote_calls),
        trace_(context.session.script_trace),
        is_readonly_(is_readonly),
        told_(std::exchange(context.session.attempts.told_commands, 0)) {
    for (std::string_view key : keys) tokens_.push_back(context.keyspace.hash(key).token);
    std::sort(tokens_.begin(), tokens_.end());
  }

  ~KeyCommands() override {
    if (!is_busy_) [[likely]]
      return;
    context_.executor.mark_busy(context_, BusyWith::kNothing);
    context_.keyspace.busy_slots().count_scripts(-1);
  }
  KeyCommands(const KeyCommands&) = delete;
  KeyCommands& operator=(const KeyCommands&) = delete;

  void note_progress() noexcept override {
    const int64_t threshold_ms = context_.limits.script_busy_ms;
    if (remote_ != nullptr) return;
    if (is_given_up_soon()) (void)lock_also(std::nullopt);
    if (is_busy_ || threshold_ms == 0 || run_.elapsed_ms() < threshold_ms) return;
    is_busy_ = true;
    run_.count_as_long();
    context_.keyspace.busy_slots().count_scripts(1);
    mark_busy();
  }

  [[nodiscard]] bool run(Args args, Reply& reply) noexcept override {
    const size_t begun = reply.begin();
    const bool is_traced = trace_ != nullptr && trace_->is_recording();
    const bool replays = trace_ != nullptr && !is_traced && trace_->has_more();
    const bool goes_on = replays ? replay(args, reply) : run_command(args, reply);
    const std::string_view text = reply.buffer().view().substr(begun);
    if (is_traced && goes_on) trace_->add(args, {context_.session.db, text});
    if (text.starts_with('-')) [[unlikely]]
      last_error_ = error_text(text);
    return goes_on;
  }

  // Whether the script's error is that of one of its commands, which has been counted.
  [[nodiscard]] bool passes_on(std::string_view error) const {
    return !last_error_.empty() && error.starts_with(last_error_);
  }

  // To be called when the script has to begin anew: its next run does not tell of these again.
  void keep_told() const { context_.session.attempts.told_commands = std::max(told_, ran_ + 1); }

  [[nodiscard]] Check check(Args args) const noexcept override {
    std::vector<std::string_view> renamed;
    const CommandSpec* spec = find_called(&args, &renamed);
    if (spec == nullptr || spec->body == nullptr) return Check::kUnknown;
    if (!is_limited(context_.session)) return Check::kAllowed;
    if (!spec->has_arity(args)) return Check::kWrongArity;
    const Session& session = context_.session;
    return session.permissions->allows(*spec, args, session.db) ? Check::kAllowed : Check::kDenied;
  }

  void log(int level, std::string_view text) noexcept override {
    CommandObserver* observer = context_.executor.observer();
    if (observer != nullptr) observer->on_script_log(level, text);
  }

 private:
  [[nodiscard]] BusyWith busy_with() const {
    return calls_function(*context_.spec) ? BusyWith::kFunction : BusyWith::kScript;
  }
  void mark_busy() { context_.executor.mark_busy(context_, busy_with()); }

  // Gives `*args` the command's true name; they may then lie in `*renamed`.
  [[nodiscard]] const CommandSpec* find_called(Args* args,
                                               std::vector<std::string_view>* renamed) const {
    if (command_names.has_changes()) [[unlikely]] {
      const std::optional<std::string_view> name = command_names.true_name(args->front());
      if (!name) return nullptr;
      renamed->assign(args->begin(), args->end());
      renamed->front() = *name;
      *args = *renamed;
    }
    return context_.executor.commands().find(*args);
  }

  [[nodiscard]] bool replay(Args args, Reply& reply) {
    const std::optional<ScriptTrace::Call> call = trace_->replay(args);
    if (!call || !run_.begin_writing()) return false;
    has_written_ = true;
    context_.session.db = call->db;
    reply.raw(call->reply);
    return true;
  }

  // False: it is refused its key instead.
  [[nodiscard]] bool leave() {
    if (trace_ != nullptr) trace_->leave(has_written_ || has_published_);
    return trace_ != nullptr;
  }

  [[nodiscard]] bool run_command(Args args, Reply& reply) {
    // Lua looks only after many instructions, and each command may wait for the disk.
    if (!run_.why_end().empty()) return false;
    // Most scripts have ended before the clock is read for this.
    constexpr uint32_t kCommandsPerLook = 16;
    if (ran_ % kCommandsPerLook == kCommandsPerLook - 1) note_progress();
    std::vector<std::string_view> renamed;
    const CommandSpec* spec = find_called(&args, &renamed);
    std::string refusal = refuse(spec, args);
    if (context_.begins_anew || (trace_ != nullptr && trace_->has_left())) return false;
    if (!refusal.empty()) {
      CommandObserver* observer = context_.executor.observer();
      if (spec != nullptr && observer != nullptr) observer->on_rejected(*spec);
      count_error(refusal);
      stats().errors.add();
      reply.error(refusal);
      return true;
    }
    if (remote_ != nullptr) {
      return ((spec->flags & kWrite) == 0 || run_.begin_writing()) &&
             remote_->call(*spec, args, reply);
    }
    context_.ordinal = ran_ + 1;
    if (is_on_disk(*spec, args, reply)) return !context_.session.awaits_disk;
    if ((spec->flags & kWrite) != 0) {
      if (!run_.begin_writing()) return false;
      has_written_ = true;
    }
    has_published_ |= publishes(*spec);
    ++ran_;
    context_.may_run_again = may_begin_anew();
    context_.executor.run_inside(context_, *spec, args, reply, /*is_told=*/ran_ < told_);
    return true;
  }

  // Returns why the command must not run; empty if it may.
  [[nodiscard]] std::string refuse(const CommandSpec* spec, Args args) {
    if (spec == nullptr || spec->body == nullptr) {
      return "ERR Unknown Redis command called from script";
    }
    auto count = static_cast<int>(args.size());
    if (spec->arity > 0 ? count != spec->arity : count < -spec->arity) {
      return "ERR Wrong number of args calling Redis command from script";
    }
    if ((spec->flags & (kNoScript | kNoMulti)) != 0) {
      return "ERR This Redis command is not allowed from script";
    }
    if (is_readonly_ && ((spec->flags & kWrite) != 0 || may_replicate(*spec))) {
      return "ERR Write commands are not allowed from read-only scripts.";
    }
    if (is_limited(context_.session)) {
      std::string why = context_.session.permissions->refusal(
          context_.session, *spec, args, Permissions::When::kInScript, context_.session.db);
      if (!why.empty()) return "ERR ACL failure in script: " + why;
    }
    if (has_overlong_name(context_.limits, *spec, args)) return std::string(errors::kOverlongName);
    // Once a script has written, it is not stopped for lack of memory, so that nobody sees half of
    // its effects.
    if (lacks_memory(context_, script_) && !has_written_ && (spec->flags & kDenyOom) != 0) {
      return std::string(errors::kOutOfMemory);
    }
    return remote_ != nullptr ? "" : refuse_keys(*spec, args);
  }

  [[nodiscard]] std::string refuse_keys(const CommandSpec& spec, Args args) {
    bool locks_all = spec.locks_all != nullptr && spec.locks_all(args);
    if ((spec.flags & kNeedsOtherLocks) != 0 || locks_all) {
      if (may_reach(std::nullopt) || leave()) return "";
      script_.keys_used.store(ScriptKeys::kWide);
      return "ERR Script attempted to access non declared keys: " + to_lower(spec.name) +
             " looks at all there are";
    }
    if (spec.follows_links != nullptr && spec.follows_links(args) && leave()) return "";
    indexes_.clear();
    if (!CommandTable::key_indexes(spec, args, &indexes_)) return std::string(errors::kSyntax);
    for (int index : indexes_) {
      std::string_view name = args[static_cast<size_t>(index)];
      const KeyHash hash = context_.keyspace.hash(name);
      if (std::binary_search(tokens_.begin(), tokens_.end(), hash.token)) continue;
      if (may_reach(hash.slot())) continue;
      if (leave()) break;
      script_.keys_used.store(std::max(script_.keys_used.load(), ScriptKeys::kUndeclared));
      return "ERR Script attempted to access a non declared key '" + std::string(echo(name)) +
             "': pass it in KEYS";
    }
    return "";
  }

  [[nodiscard]] bool may_use_others() const {
    return script_library().all_keys_here() && context_.session.script_reach != ScriptReach::kNone;
  }

  // Whether the script may use a key in this slot that it was not given, or without a slot, all
  // keys.
  [[nodiscard]] bool may_reach(std::optional<SlotIndex> slot) {
    if (!may_use_others()) return false;
    if (context_.holds_all) return true;
    // Beyond that, it is quicker to lock all.
    constexpr size_t kSlotsMax = 128;
    if (slot && context_.locks->has_turn() && context_.locks->slots.size() < kSlotsMax) {
      return lock_also(slot);
    }
    // The script restarts with the locks of all slots, as do all its later runs.
    script_.reaches_all.store(true);
    context_.begins_anew = may_begin_anew();
    return !context_.begins_anew && lock_also(std::nullopt);
  }

  [[nodiscard]] bool lock_also(std::optional<SlotIndex> slot) {
    if (!context_.executor.lock_also(context_, slot)) return false;
    if (is_busy_ && context_.holds_all) {
      mark_busy();
    } else if (is_busy_) {
      context_.keyspace.busy_slots().mark(*slot, busy_with());
    }
    return true;
  }

  [[nodiscard]] bool is_given_up_soon() const {
    return time_to_lock_all_us(context_.session) == 0 && !context_.holds_all &&
           context_.locks->has_turn() && may_use_others();
  }

  [[nodiscard]] bool may_begin_anew() const {
    return !has_written_ && !has_published_ && !context_.in_exec;
  }

  // The value of an undeclared key, or of one in another database, may be on disk, since it was not
  // requested before the script began. A script that has had no visible effects yet restarts once
  // the value is in memory, so that nobody waits for its locks meanwhile. Otherwise the command
  // reads the value itself.
  [[nodiscard]] bool is_on_disk(const CommandSpec& spec, Args args, Reply& reply) {
    // A script that goes from key to key, or from page to page, would begin anew for each. That
    // is worth it for longer if everybody would wait, but the gate refuses after 64 requests.
    constexpr uint32_t kRestartsMax = 16;
    constexpr uint32_t kRestartsWithAllMax = 56;
    constexpr uint32_t kPageRestartsMax = 4;
    const uint32_t restarts = context_.session.attempts.disk_asks;
    return may_begin_anew() &&
           restarts < (context_.holds_all ? kRestartsWithAllMax : kRestartsMax) &&
           context_.executor.lacks_values_inside(context_, spec, args, reply,
                                                 /*awaits_pages=*/restarts < kPageRestartsMax);
  }

  Context& context_;
  ScriptRun& run_;
  const Script& script_;
  RemoteCalls* const remote_;
  ScriptTrace* const trace_;
  bool is_readonly_;
  const uint32_t told_;  // The script itself and its first commands (session.h).
  std::string last_error_;
  uint32_t ran_ = 0;
  bool has_written_ = false;
  bool has_published_ = false;
  bool is_busy_ = false;       // Its slots are marked.
  std::vector<Token> tokens_;  // Of the keys in KEYS, ascending.
  std::vector<int> indexes_;
};

// The number of EVAL's keys, as given by args[2], possibly 0; nothing if it is invalid.
std::optional<int64_t> count_keys(Args args) {
  if (args.size() < kFirstKey) return std::nullopt;
  const std::optional<int64_t> count = parse_int64(args[2]);
  const auto most = static_cast<int64_t>(args.size() - kFirstKey);
  return count && *count >= 0 && *count <= most ? count : std::nullopt;
}

bool script_keys(Args args, std::vector<int>* indexes) {
  const std::optional<int64_t> count = count_keys(args);
  for (int i = 0; i < count.value_or(0); ++i) indexes->push_back(static_cast<int>(kFirstKey) + i);
  return count.has_value();
}

void run_script(Context& c, const LuaInterpreter::Compiled& compiled, Args keys) {
  const std::string_view refusal = refuse_flags(c, *compiled.script);
  if (!refusal.empty()) return c.error(refusal);
  LuaInterpreter& lua = LuaInterpreter::of_thread();
  bool is_readonly = (c.spec->flags & kWrite) == 0 || (compiled.script->flags & kNoWrites) != 0;
  KeyCommands commands(c, lua.current(), *compiled.script, keys, is_readonly);
  Args arguments = c.args.subspan(kFirstKey + keys.size());
  size_t begun = c.reply.begin();
  int db = c.session.db;
  const auto json_of =
      calls_function(*c.spec) ? JsonSettings::Of::kFunctions : JsonSettings::Of::kScripts;
  ScriptTrace* trace = c.session.script_trace;
  std::optional<uint64_t> own_random;
  if (trace != nullptr && trace->is_recording()) {
    trace->begin(lua.random().state());
  } else if (trace != nullptr) {
    own_random = lua.random().exchange(trace->begin_replay());
  }
  bool has_ended =
      lua.run({compiled, keys, arguments, c.limits.script_ms_max, json_of}, commands, c.reply);
  c.session.db = db;
  if (has_ended) c.session.awaits_disk = c.begins_anew = false;
  // Only one of the two nodes may go on with the same numbers.
  if (trace != nullptr && trace->has_left()) own_random = ~lua.random().state();
  if (own_random) lua.random().exchange(*own_random);
  if (c.begins_anew || c.session.awaits_disk) commands.keep_told();
  std::string_view reply = c.reply.buffer().view().substr(begun);
  if (!has_ended || !reply.starts_with('-')) return;
  c.failed = true;
  if (commands.passes_on(error_text(reply))) return stats().errors.add(-1);
  count_error(error_text(reply));
}

// Null if there is none. Sets `error` if the script does not compile, but not if it is unknown.
const LuaInterpreter::Compiled* find_script(std::string_view text_or_name, bool by_name,
                                            std::string* error) {
  LuaInterpreter& lua = LuaInterpreter::of_thread();
  if (!by_name) return lua.learn(text_or_name, error);
  return text_or_name.size() == kNameBytes ? lua.find(text_or_name) : nullptr;
}

bool may_lock_more(const Context& c, const CommandSpec& spec, Args args) {
  // One that only reads can begin anew instead.
  const bool is_bound = spec.writes(args) || c.spec != &spec;
  if (!is_bound || !count_keys(args) || !script_library().all_keys_here() ||
      c.session.script_reach == ScriptReach::kNone) {
    return false;
  }
  const std::shared_ptr<const Script> script = script_of(spec, args, c.executor.commands());
  return script != nullptr && script->keys_used.load() != ScriptKeys::kDeclared;
}

template <bool kByName>
bool may_reach_all(Args args) {
  if (!script_library().all_keys_here() || !count_keys(args)) return false;
  std::string error;
  const LuaInterpreter::Compiled* compiled = find_script(args[1], kByName, &error);
  return compiled != nullptr && compiled->script->reaches_all.load();
}

bool text_only_reads(Args args) {
  return (read_script_shebang(args[1]).flags & kNoWrites) != 0;
}

bool script_only_reads(Args args) {
  const LuaInterpreter::Compiled* compiled = find_script(args[1], /*by_name=*/true, nullptr);
  return compiled != nullptr && (compiled->script->flags & kNoWrites) != 0;
}

bool function_only_reads(Args args) {
  const FunctionSet::Library library = function_registry().current()->library_of(args[1]);
  return library != nullptr && (library->find(args[1])->flags & kNoWrites) != 0;
}

// Nothing after an error reply.
std::optional<Args> read_keys(Context& c, std::string_view not_a_number) {
  if (const std::optional<int64_t> count = count_keys(c.args)) {
    return c.args.subspan(kFirstKey, static_cast<size_t>(*count));
  }
  const std::optional<int64_t> given = parse_int64(c.args[2]);
  c.error(!given       ? not_a_number
          : *given < 0 ? "ERR Number of keys can't be negative"
                       : "ERR Number of keys can't be greater than number of args");
  return std::nullopt;
}

void evaluate(Context& c, bool by_name) {
  const std::optional<Args> keys = read_keys(c, errors::kNotInteger);
  if (!keys) return;
  std::string error = "NOSCRIPT No matching script. Please use EVAL.";
  const LuaInterpreter::Compiled* compiled = find_script(c.args[1], by_name, &error);
  if (compiled == nullptr) return c.error(error);
  run_script(c, *compiled, *keys);
}

void eval(Context& c) {
  evaluate(c, /*by_name=*/false);
}

void evalsha(Context& c) {
  evaluate(c, /*by_name=*/true);
}

bool function_may_reach_all(Args args) {
  if (!script_library().all_keys_here() || !count_keys(args)) return false;
  const FunctionSet::Library library = function_registry().current()->library_of(args[1]);
  return library != nullptr && library->find(args[1])->reaches_all.load();
}

void fcall(Context& c) {
  LuaInterpreter& lua = LuaInterpreter::of_thread();
  std::string_view name = c.args[1];
  LuaInterpreter::Loaded loaded;
  // See forwarded_function().
  if (const size_t end = name.find('\n'); c.session.is_forwarded && end != name.npos) {
    loaded = lua.find_library(name.substr(end + 1));
    name = name.substr(0, end);
  } else if (const auto library = function_registry().current()->library_of(name)) {
    loaded = lua.find_library(library);
  }
  if (!loaded.error.empty()) return c.error(loaded.error);
  const LuaInterpreter::Compiled function{
      loaded.definition ? loaded.definition->find(name) : nullptr, loaded.callbacks};
  if (function.script == nullptr) return c.error("ERR Function not found");
  const std::optional<Args> keys = read_keys(c, "ERR Bad number of keys provided");
  if (!keys) return;
  lua.current().set_call(function.script->name, c.args);
  run_script(c, function, *keys);
  lua.current().set_call({}, {});
}

void script_load(Context& c) {
  std::string error;
  const LuaInterpreter::Compiled* compiled = LuaInterpreter::of_thread().learn(c.args[2], &error);
  if (compiled == nullptr) return c.error(error);
  c.reply.bulk(compiled->script->name);
}

void script_exists(Context& c) {
  c.reply.array(c.args.size() - 2);
  for (std::string_view name : c.args.subspan(2)) {
    c.reply.integer(name.size() == kNameBytes && script_library().find(name) != nullptr ? 1 : 0);
  }
}

void script_show(Context& c) {
  const auto script = c.args[2].size() == kNameBytes ? script_library().find(c.args[2]) : nullptr;
  script != nullptr ? c.reply.bulk(script->text) : c.error("NOSCRIPT No matching script.");
}

void script_flush(Context& c) {
  bool is_known =
      c.args.size() == 2 ||
      (c.args.size() == 3 && (is_word(c.args[2], "SYNC") || is_word(c.args[2], "ASYNC")));
  if (!is_known) return c.error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  script_library().clear();
  JsonSettings::reset(JsonSettings::Of::kScripts);
  c.reply.ok();
}

void script_kill(Context& c) {
  switch (ScriptRun::kill_long_ones()) {
    case ScriptRun::Kill::kKilled:
      return c.reply.ok();
    case ScriptRun::Kill::kHasWritten:
      return c.error(
          "UNKILLABLE Sorry the script already executed write commands against the dataset. You "
          "can either wait the script termination or kill the server in a hard way using the "
          "SHUTDOWN NOSAVE command.");
    case ScriptRun::Kill::kNothingRuns:
      return c.error("NOTBUSY No scripts in execution right now.");
  }
}

constexpr auto kGroup = CommandGroup::kScripting;
constexpr uint32_t kScript = kNoScript | kStale | kMovableKeys | kRunsScript;
constexpr std::string_view kTime = "Depends on the script.";
constexpr std::string_view kByText = "script numkeys [key [key ...]] [arg [arg ...]]";
constexpr std::string_view kByName = "sha1 numkeys [key [key ...]] [arg [arg ...]]";
constexpr std::string_view kByFunction = "function numkeys [key [key ...]] [arg [arg ...]]";

// clang-format off
const CommandSpec kRows[] = {
    {"EVAL", -3, kScript | kWrite, {}, kGroup, "2.6.0", kTime,
     "Runs a script in Lua 5.1, at once and with its keys locked.", kByText, eval, script_keys,
     may_reach_all<false>, nullptr, text_only_reads, may_lock_more},
    {"EVAL_RO", -3, kScript | kReadonly, {}, kGroup, "7.0.0", kTime,
     "The same for a script that only reads.", kByText, eval, script_keys,
     may_reach_all<false>, nullptr, nullptr, may_lock_more},
    {"EVALSHA", -3, kScript | kWrite, {}, kGroup, "2.6.0", kTime,
     "Runs a script that the node knows, by its SHA-1.", kByName, evalsha, script_keys,
     may_reach_all<true>, nullptr, script_only_reads, may_lock_more},
    {"EVALSHA_RO", -3, kScript | kReadonly, {}, kGroup, "7.0.0", kTime,
     "The same for a script that only reads.", kByName, evalsha, script_keys,
     may_reach_all<true>, nullptr, nullptr, may_lock_more},
    {"FCALL", -3, kScript | kWrite, {}, kGroup, "7.0.0", kTime,
     "Runs a function of one of the node's libraries, like a script.", kByFunction, fcall,
     script_keys, function_may_reach_all, nullptr, function_only_reads, may_lock_more},
    {"FCALL_RO", -3, kScript | kReadonly, {}, kGroup, "7.0.0", kTime,
     "The same for a function with the flag no-writes.", kByFunction, fcall, script_keys,
     function_may_reach_all, nullptr, nullptr, may_lock_more},
    {"FUNCTION|KILL", 2, kNoScript, {}, kGroup, "7.0.0", "O(1)",
     "The same as SCRIPT KILL, which also ends functions.", "", script_kill},
    {"SCRIPT", -2, 0, {}, kGroup, "2.6.0", "Depends on the subcommand.", "Commands about scripts.",
     "", nullptr},
    {"SCRIPT|EXISTS", -3, kNoScript, {}, kGroup, "2.6.0", "O(N) with N the scripts",
     "Says of each script whether the node knows it.", "sha1 [sha1 ...]", script_exists},
    {"SCRIPT|FLUSH", -2, kNoScript, {}, kGroup, "2.6.0", "O(N) with N the scripts",
     "Forgets all scripts.", "[ASYNC | SYNC]", script_flush},
    {"SCRIPT|KILL", 2, kNoScript, {}, kGroup, "2.6.0", "O(1)",
     "Ends scripts that have written nothing, and are busy or have run for over a second.", "",
     script_kill},
    {"SCRIPT|LOAD", 3, kNoScript, {}, kGroup, "2.6.0", "O(N) with N the bytes of the script",
     "Makes a script known to the node, and returns its SHA-1.", "script", script_load},
    {"SCRIPT|SHOW", 3, kNoScript, {}, kGroup, "8.0.0", "O(1)",
     "Returns the text of a script that the node knows.", "sha1", script_show},
};
// clang-format on

}  // namespace

const std::span<const CommandSpec> kScriptCommands{kRows};

}  // namespace dyno
