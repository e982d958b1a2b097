// SPDX-License-Identifier: Apache-2.0
//
// FUNCTION and its subcommands, which manage the libraries of this node. FCALL runs a function like
// any script, and is in script_commands.cc, as is FUNCTION KILL.
#include <optional>
#include <string>

#include "engine/commands/function_dump.h"
#include "engine/execution/command.h"
#include "engine/execution/context.h"
#include "engine/execution/executor.h"
#include "engine/execution/subcommands.h"
#include "engine/script/shebang.h"
#include "protocol/glob.h"
#include "protocol/words.h"

namespace dyno {
namespace {

constexpr int64_t kLoadMsMax = 500;
constexpr std::string_view kEngine = "LUA";

LuaInterpreter::LoadOptions load_options(const Context& c) {
  return {kLoadMsMax, [observer = c.executor.observer()](int level, std::string_view text) {
            if (observer != nullptr) observer->on_script_log(level, text);
          }};
}

void reply_outcome(Context& c, const std::string& error) {
  error.empty() ? c.reply.ok() : c.error(error);
}

void function_load(Context& c) {
  const Args options = c.args.subspan(2, c.args.size() - 3);
  for (std::string_view option : options) {
    if (!is_word(option, "REPLACE")) {
      return c.error("ERR Unknown option given: " + std::string(echo(option)));
    }
  }
  const bool replaces = !options.empty();
  const std::string name = read_library_shebang(c.args.back()).name;
  std::string error = replaces ? "" : function_registry().current()->check_unused(name);
  if (!error.empty()) return c.error(error);
  const auto loaded = LuaInterpreter::of_thread().load_library(c.args.back(), load_options(c));
  if (loaded.definition == nullptr) return c.error(loaded.error);
  error = function_registry().change([&](FunctionSet& set) {
    if (replaces) set.erase(name);
    return set.add(loaded.definition);
  });
  error.empty() ? c.reply.bulk(name) : c.error(error);
}

void function_delete(Context& c) {
  const auto erase = [&](FunctionSet& set) {
    return set.erase(std::string(c.args[2])) ? "" : "ERR Library not found";
  };
  reply_outcome(c, function_registry().change(erase));
}

void function_flush(Context& c) {
  if (c.args.size() > 3) return c.error(wrong_subcommand(c.args));
  if (c.args.size() == 3 && !is_word(c.args[2], "SYNC") && !is_word(c.args[2], "ASYNC")) {
    return c.error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
  }
  const auto clear = [](FunctionSet& set) {
    set = {};
    JsonSettings::reset(JsonSettings::Of::kFunctions);
    return "";
  };
  reply_outcome(c, function_registry().change(clear));
}

void function_dump(Context& c) {
  c.reply.bulk(dump_functions(*function_registry().current()));
}

void function_restore(Context& c) {
  if (c.args.size() > 4) return c.error(wrong_subcommand(c.args));
  const std::string_view word = c.args.size() == 4 ? c.args[3] : "APPEND";
  RestorePolicy policy = RestorePolicy::kAppend;
  if (is_word(word, "REPLACE")) {
    policy = RestorePolicy::kReplace;
  } else if (is_word(word, "FLUSH")) {
    policy = RestorePolicy::kFlush;
  } else if (!is_word(word, "APPEND")) {
    return c.error(
        "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
  }
  reply_outcome(c, restore_functions(c.args[2], policy, load_options(c)));
}

// Writes a key of a map; its value follows.
Reply& field(Reply& reply, std::string_view name) {
  reply.bulk(name);
  return reply;
}

void reply_function(Reply& reply, const FunctionLibrary::Function& function) {
  reply.map(3);
  field(reply, "name").bulk(function.script->name);
  field(reply, "description");
  function.description ? reply.bulk(*function.description) : reply.null();
  const size_t begun = field(reply, "flags").begin();
  size_t count = 0;
  for (std::string_view name : kScriptFlagNames) {
    if ((function.script->flags & script_flag(name)) == 0) continue;
    reply.simple(name);
    ++count;
  }
  reply.finish_set(begun, count);
}

void function_list(Context& c) {
  bool with_code = false;
  std::optional<std::string_view> pattern;
  for (size_t i = 2; i < c.args.size(); ++i) {
    if (!with_code && is_word(c.args[i], "WITHCODE")) {
      with_code = true;
    } else if (!pattern && is_word(c.args[i], "LIBRARYNAME")) {
      if (++i == c.args.size()) return c.error("ERR library name argument was not given");
      pattern = c.args[i];
    } else {
      return c.error("ERR Unknown argument " + std::string(echo(c.args[i])));
    }
  }
  const auto set = function_registry().current();
  const size_t begun = c.reply.begin();
  size_t count = 0;
  for (const auto& [name, library] : set->libraries()) {
    if (!glob_match(pattern.value_or("*"), name, /*ignore_case=*/true)) continue;
    ++count;
    c.reply.map(with_code ? 4 : 3);
    field(c.reply, "library_name").bulk(name);
    field(c.reply, "engine").bulk(kEngine);
    field(c.reply, "functions").array(library->functions.size());
    for (const auto& each : library->functions) reply_function(c.reply, each.second);
    if (with_code) field(c.reply, "library_code").bulk(library->code);
  }
  c.reply.finish_array(begun, count);
}

void function_stats(Context& c) {
  c.reply.map(2);
  field(c.reply, "running_script");
  if (const std::optional<ScriptRun::Call> call = ScriptRun::longest_call()) {
    c.reply.map(3);
    field(c.reply, "name").bulk(call->function);
    field(c.reply, "command").array(call->command.size());
    for (const std::string& word : call->command) c.reply.bulk(word);
    field(c.reply, "duration_ms").integer(call->duration_ms);
  } else {
    c.reply.null();
  }
  const auto set = function_registry().current();
  field(c.reply, "engines").map(1);
  field(c.reply, kEngine).map(2);
  field(c.reply, "libraries_count").integer(set->library_count());
  field(c.reply, "functions_count").integer(set->function_count());
}

constexpr auto kGroup = CommandGroup::kScripting;
constexpr uint32_t kChanges = kNoScript | kWrite;
constexpr std::string_view kTime = "O(N) with N the size of all libraries";

// clang-format off
const CommandSpec kRows[] = {
    {"FUNCTION", -2, 0, {}, kGroup, "7.0.0", "Depends on the subcommand.",
     "Commands about the node's libraries of functions.", "", nullptr},
    {"FUNCTION|DELETE", 3, kChanges, {}, kGroup, "7.0.0", kTime,
     "Removes a library with its functions.", "library-name", function_delete},
    {"FUNCTION|DUMP", 2, kNoScript, {}, kGroup, "7.0.0", kTime,
     "Returns all libraries as a payload for FUNCTION RESTORE.", "", function_dump},
    {"FUNCTION|FLUSH", -2, kChanges, {}, kGroup, "7.0.0", kTime,
     "Removes all libraries.", "[ASYNC | SYNC]", function_flush},
    {"FUNCTION|LIST", -2, kNoScript, {}, kGroup, "7.0.0", kTime,
     "Describes libraries and their functions.", "[LIBRARYNAME pattern] [WITHCODE]", function_list},
    {"FUNCTION|LOAD", -3, kChanges | kDenyOom, {}, kGroup, "7.0.0", kTime,
     "Adds a library to the node, and returns its name.", "[REPLACE] code", function_load},
    {"FUNCTION|RESTORE", -3, kChanges | kDenyOom, {}, kGroup, "7.0.0", kTime,
     "Adds the libraries of a payload, all or none.", "payload [FLUSH | APPEND | REPLACE]",
     function_restore},
    {"FUNCTION|STATS", 2, kNoScript, {}, kGroup, "7.0.0", "O(1)",
     "Counts libraries and functions, and shows a call that takes long.", "", function_stats},
};
// clang-format on

}  // namespace

const std::span<const CommandSpec> kFunctionCommands{kRows};

}  // namespace dyno
