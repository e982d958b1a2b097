// SPDX-License-Identifier: Apache-2.0
//
// Commands that may use keys which they do not name: scripts, and SORT with patterns. They reach
// such keys only on a node that has all, and nothing else of their client is pending meanwhile.
// Nodes do not share scripts, so a script that is forwarded takes its text along.
#include <algorithm>
#include <memory>
#include <utility>

#include "engine/execution/permissions.h"
#include "engine/script/function_registry.h"
#include "engine/script/lua_interpreter.h"
#include "engine/script/script_library.h"
#include "protocol/words.h"
#include "src/peers/request_text.h"
#include "src/peers/ring_node.h"
#include "src/routing/ring_gate.h"

namespace dyno {
namespace {

// Of SORT. The word may also be the name of a key or a pattern.
bool has_get_option(Args args) {
  for (size_t i = 2; i + 1 < args.size(); ++i) {
    if (is_word(args[i], "GET")) return true;
    if (is_word(args[i], "STORE") || is_word(args[i], "BY")) ++i;
  }
  return false;
}

}  // namespace

ScriptReach RingGate::script_reach(const Client& client, bool write) const {
  // If the rack has one node, whatever may run here on one key may do so on all.
  constexpr Token kAny = 0;
  const bool is_free =
      rack_.size() == 1 && !needs_quorum(client, true) && !needs_quorum(client, false) &&
      lane_.plan({&kAny, 1}, write, false, level_of(client, write)).kind == Plan::Kind::kLocal;
  return is_free ? ScriptReach::kKeys : ScriptReach::kNone;
}

std::optional<RequestKey> RingGate::key_for_scripts(const Client& client, bool write) const {
  if (!scripts_reach_keys(client)) return std::nullopt;
  const Token token = node_.context().keyspace.hash("").token;
  const Plan plan = lane_.plan({&token, 1}, write, false, level_of(client, write));
  if (plan.kind == Plan::Kind::kLocal) return std::nullopt;
  return RequestKey{static_cast<uint8_t>(client.db), "", token};
}

bool RingGate::scripts_reach_keys(const Client& client) const {
  return !needs_quorum(client, true) && !needs_quorum(client, false) && !has_divided_rack();
}

// With a BY or GET pattern, SORT may read any key.
RingGate::Take RingGate::take_sort(Client& client, const CommandSpec& spec, Args args,
                                   const std::vector<int>& indexes, std::string_view bytes,
                                   const KeyHash* hash) {
  const bool has_pattern = spec.locks_all(args);
  // The command refuses this itself, but another node does not know the user.
  if (is_limited(client) && (has_pattern || has_get_option(args)) &&
      !client.permissions->reads_all(spec, args)) {
    return Take::kHere;
  }
  if (!has_pattern) return take_keyed(client, spec, args, indexes, bytes, hash);
  const Token token = node_.context().keyspace.hash(args[1]).token;
  const auto [write, level] = route_of(client, spec, {&token, 1});
  const Plan plan = lane_.plan({&token, 1}, write, false, level);
  if (rack_.size() > 1 || (plan.kind != Plan::Kind::kLocal && has_divided_rack())) {
    return refuse(client, "ERR BY and GET patterns of SORT need keys that other nodes own");
  }
  return take_on_any_key(client, spec, args, indexes, bytes, hash);
}

RingGate::Take RingGate::take_on_any_key(Client& client, const CommandSpec& spec, Args args,
                                         const std::vector<int>& indexes, std::string_view bytes,
                                         const KeyHash* hash) {
  if (!client.pending.empty()) return park(client, 0);
  const Take taken = take_keyed(client, spec, args, indexes, bytes, hash);
  if (taken == Take::kTaken) (void)park(client, 0);
  return taken;
}

RingGate::Take RingGate::take_keyless_script(Client& client, const CommandSpec& spec, Args args,
                                             std::string_view bytes) {
  if (client.script_reach != ScriptReach::kNone) return Take::kHere;
  const bool write = (spec.flags & kWrite) != 0;
  const std::optional<RequestKey> key = key_for_scripts(client, write);
  if (!key) return Take::kHere;
  (void)park(client, 0);
  Asked asked{.keys = {*key}, .level = level_of(client, write), .write = write};
  return take_alone(client, spec, args, bytes, {&key->token, 1}, std::move(asked));
}

bool RingGate::has_divided_rack() const {
  return std::ranges::any_of(node_.topology().racks(),
                             [](const Topology::Rack& rack) { return rack.nodes.size() > 1; });
}

void RingGate::append_for_others(std::string* out, Args args, SentScripts* sent) {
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
