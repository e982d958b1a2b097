// SPDX-License-Identifier: Apache-2.0
#include "src/routing/transactions/step_program.h"

#include <algorithm>
#include <utility>

#include "engine/base/errors.h"
#include "engine/base/system_clock.h"
#include "engine/script/script_keys.h"
#include "protocol/byte_buffer.h"
#include "protocol/number.h"
#include "ring/coordinator/error_replies.h"
#include "src/acl/command_audit.h"
#include "src/peers/serving/request_text.h"
#include "src/routing/transactions/composed_commands.h"
#include "src/routing/transactions/search_steps.h"
#include "src/routing/transactions/whole_database_steps.h"

namespace dyno {

std::string StepProgram::run(const CommandSpec& spec, Args args) {
  if ((spec.flags & kRunsScript) != 0) return run_script(spec, args);
  if (spec.name == "SELECT") return select(args[1]);
  const Special special = specials_.of(spec);
  if (special == Special::kSwap) return resp_error("ERR SWAPDB is not possible on a ring");
  if (is_of_whole_database(special)) return run_on_whole_database(steps_, special, args);
  if (special == Special::kSearch) return run_search(steps_, spec, args);
  if (spec.follows_links != nullptr) {
    const std::vector<RequestKey> keys = steps_.keys_of(spec, args);
    // The body may fail before it has used them all, and a script counts on their locks.
    static_cast<void>(steps_.lock(keys));
    if (spec.follows_links(args) || keys.size() > 1) return run_body(spec, args);
  }
  const std::string refusal = steps_.executor().refuse_databases(spec, args);
  return refusal.empty() ? run_composed(steps_, spec, args) : resp_error(refusal);
}

std::string StepProgram::select(std::string_view index) {
  Executor& executor = steps_.executor();
  const std::optional<int64_t> db = parse_int64(index);
  const int64_t count = executor.database_count();
  // This node words the error.
  if (!db || *db < 0 || *db >= count) return steps_.run({"SELECT", index});
  steps_.session().db = static_cast<int>(*db);
  return "+OK\r\n";
}

std::string StepProgram::run_body(const CommandSpec& spec, Args args) {
  Executor& executor = steps_.executor();
  Client& session = steps_.session();
  ByteBuffer buffer;
  Reply reply(&buffer, session.protocol);
  Context context{executor, executor.keyspace(), executor.limits(), session, reply};
  context.spec = &spec;
  context.args = args;
  context.now_ms = unix_time_ms();
  RemoteCalls* const outer = session.remote_calls;
  session.remote_calls = this;
  spec.body(context);
  session.remote_calls = outer;
  return std::string(buffer.view());
}

std::string StepProgram::run_script(const CommandSpec& spec, Args args) {
  const std::shared_ptr<const Script> script = script_of(spec, args, steps_.executor().commands());
  tokens_.clear();
  was_wide_ = false;
  std::string reply = run_body(spec, args);

  std::vector<RequestKey> used;
  for (const Token token : tokens_) used.push_back({0, {}, token});
  const std::vector<NodeIndex> owners = steps_.lock(used);
  if (std::ranges::adjacent_find(owners, std::not_equal_to()) != owners.end())
    key_across_ = first_key_;
  for (const RequestKey& key : steps_.keys_of(spec, args)) tokens_.erase(key.token);
  // A run that has ended early shows only what the script may use.
  const bool is_complete = steps_.failure().empty() && !is_error_reply(reply);
  if (script != nullptr && (is_complete || was_wide_ || !tokens_.empty())) {
    note_run(*script, !tokens_.empty(), was_wide_);
  }
  return reply;
}

bool StepProgram::call(const CommandSpec& spec, Args args, Reply& reply) {
  was_wide_ |= specials_.is_wide(spec, args);
  for (const RequestKey& key : steps_.keys_of(spec, args)) {
    if (tokens_.empty()) first_key_ = key.name;
    tokens_.insert(key.token);
  }
  int& protocol = steps_.session().protocol;
  const int of_client = std::exchange(protocol, reply.version());
  const std::string bytes = run(spec, args);
  protocol = of_client;
  if (may_be_audited(spec)) {
    const bool has_failed = !steps_.failure().empty() || is_error_reply(bytes);
    audit_command(Log(steps_.config().log), steps_.session(), spec, args, has_failed);
  }
  if (!steps_.failure().empty()) return false;
  reply.raw(bytes);
  return true;
}

}  // namespace dyno
