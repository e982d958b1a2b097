// SPDX-License-Identifier: Apache-2.0
#include "src/routing/requests/routed_request.h"

#include "engine/execution/named_databases.h"
#include "engine/script/function_registry.h"
#include "engine/script/lua_interpreter.h"
#include "engine/script/script_library.h"
#include "protocol/number.h"
#include "protocol/words.h"
#include "src/acl/acl.h"
#include "src/peers/serving/request_text.h"

namespace dyno {

void RoutedRequest::add_keys(const CommandSpec& spec, Args args, std::span<const int> indexes,
                             std::span<const Token> tokens, int db) {
  for (size_t i = 0; i < indexes.size(); ++i) {
    const std::string_view name = args[static_cast<size_t>(indexes[i])];
    keys.push_back({static_cast<DatabaseIndex>(db), std::string(name), tokens[i]});
  }
  if (!may_change_db(spec)) return;
  const std::vector<NamedDatabase> named = named_databases(spec, args);
  const int to = named.empty() ? -1 : named.back().db;
  if (to < 0 || to >= kDatabaseCount || to == db) return;
  keys.push_back(RequestKey(keys.back()));
  keys.back().db = static_cast<DatabaseIndex>(to);
}

void RoutedRequest::add_command(const Session& session, const CommandSpec& spec, Args args,
                                std::string_view bytes) {
  const bool runs_script = (spec.flags & kRunsScript) != 0;
  if (runs_script) facts.user = Acl::describe_for(session);
  if (bytes.starts_with('*') && !runs_script) {
    command += bytes;
  } else if (runs_script && !is_word(args[0], spec.name)) {
    // It goes where reads go (CommandTable::narrowest), so its name must keep it from writing.
    std::vector<std::string_view> words(args.begin(), args.end());
    words[0] = spec.name;
    append_for_others(&command, words);
  } else {
    append_for_others(&command, args);
  }
}

void append_for_others(std::string* out, Args args, SentScripts* sent) {
  // The client may use the script's name next, with keys that stay here.
  const bool is_load = args.size() == 3 && is_word(args[0], "SCRIPT") && is_word(args[1], "LOAD");
  if (is_load || is_word(args[0], "EVAL") || is_word(args[0], "EVAL_RO")) {
    std::string told_by_owner;
    (void)LuaInterpreter::of_thread().learn(args[is_load ? 2 : 1], &told_by_owner);
  }
  std::vector<std::string_view> words(args.begin(), args.end());
  std::shared_ptr<const Script> script;
  bool is_readonly = is_word(words[0], "EVALSHA_RO");
  if (is_readonly || is_word(words[0], "EVALSHA")) script = script_library().find(words[1]);
  if (script != nullptr && (sent == nullptr || sent->insert(script).second)) {
    words[0] = is_readonly ? "EVAL_RO" : "EVAL";
    words[1] = script->text;
  }
  std::string function;
  if (is_word(words[0], "FCALL") || is_word(words[0], "FCALL_RO")) {
    function = forwarded_function(words[1]);
    words[1] = function;
  }
  append_request(out, words);
}

}  // namespace dyno
