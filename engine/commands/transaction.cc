// SPDX-License-Identifier: Apache-2.0
//
// Transactions: MULTI queues the commands that follow, EXEC runs the queue under the locks of all
// its keys, and WATCH makes EXEC fail if another client has changed a key. The executor keeps the
// queue, takes the locks and marks watchers; this file has the commands.
#include "engine/commands/exec_conditions.h"
#include "engine/execution/command.h"
#include "engine/execution/context.h"
#include "engine/execution/executor.h"
#include "engine/execution/permissions.h"
#include "engine/types/string/string.h"

namespace dyno {
namespace {

void multi(Context& c) {
  if (c.session.in_multi) return c.error("ERR MULTI calls can not be nested");
  c.session.in_multi = true;
  c.reply.ok();
}

bool keys_of_conditions(Args args, std::vector<int>* indexes) {
  const auto conditions = ExecCondition::read_all(args);
  if (!conditions) return false;
  for (const ExecCondition& each : *conditions) indexes->push_back(static_cast<int>(each.key_at));
  return true;
}

// Replies if it returns false.
bool meets_conditions(Context& c) {
  const auto abort = [&c](std::string_view why) {
    c.error(std::string(kExecAborted).append(why));
    return false;
  };
  // It was let in for the database that the transaction leaves selected.
  const std::string refusal =
      permission_error(c.session, *c.spec, c.args, Permissions::When::kInExec);
  if (!refusal.empty()) return abort(refusal);
  const auto conditions = ExecCondition::read_all(c.args);
  for (const ExecCondition& condition : *conditions) {
    Key key(c, c.args[condition.key_at], condition.value ? Key::Use::kRead : Key::Use::kPeek);
    String::Buffer buffer;
    std::optional<std::string_view> found;
    if (key.exists()) {
      if (condition.value && !key.is(Type::kString)) return abort(errors::kWrongType);
      found = condition.value ? String(key).view(&buffer) : "";
    }
    if (!condition.holds(found)) return c.reply.null_array(), false;
  }
  return true;
}

void exec(Context& c) {
  Session& session = c.session;
  if (!ExecCondition::read_all(c.args)) {
    // No condition is a single word, so that gets the error of Redis.
    c.error(std::string(kExecAborted) + (c.args.size() == 2
                                             ? "wrong number of arguments for 'exec' command"
                                             : "invalid check condition syntax"));
  } else if (!session.in_multi) {
    return c.error("ERR EXEC without MULTI");
  } else if (session.multi_failed) {
    c.error("EXECABORT Transaction discarded because of previous errors.");
  } else {
    // Reset before the queue runs, since its commands may check this.
    session.in_multi = false;
    if (!c.executor.run_queue(c, c.args.size() > 1 ? meets_conditions : nullptr)) {
      session.in_multi = true;
      return;
    }
  }
  c.executor.end_multi(session);
  c.executor.show(c);
}

void discard(Context& c) {
  if (!c.session.in_multi) return c.error("ERR DISCARD without MULTI");
  c.executor.end_multi(c.session);
  c.reply.ok();
}

void watch(Context& c) {
  if (c.session.in_multi) return c.error("ERR WATCH inside MULTI is not allowed");
  for (std::string_view name : c.args.subspan(1)) {
    // Removes an expired key now, so that its later removal does not count as a change.
    static_cast<void>(Key(c, name, Key::Use::kPeek));
    c.executor.watch(c, name);
  }
  c.reply.ok();
}

void unwatch(Context& c) {
  // EXEC checks the watched keys before its first command, and drops them at its end.
  if (!c.in_exec) c.executor.unwatch(c.session);
  c.reply.ok();
}

constexpr KeyRange kAllKeys{1, -1, 1};
constexpr auto kGroup = CommandGroup::kTransactions;
constexpr uint32_t kAlways = kNoScript | kLoading | kStale;

// clang-format off
const CommandSpec kRows[] = {
    {"MULTI", 1, kAlways | kFast | kControlsMulti, {}, kGroup, "1.2.0", "O(1)",
     "Begins a transaction: the commands that follow are queued.", "", multi},
    {"EXEC", -1, kAlways | kNoMonitor | kNoSlowlog | kControlsMulti, {}, kGroup, "1.2.0",
     "That of the queued commands",
     "Runs the queued commands, all at once, unless a watched key was changed or a condition does "
     "not hold.", "[IFEQ key value | IFNE key value | NX key | XX key ...]", exec,
     keys_of_conditions},
    {"DISCARD", 1, kAlways | kFast | kControlsMulti, {}, kGroup, "2.0.0",
     "O(N) with N the number of queued commands", "Leaves a transaction without running it.", "",
     discard},
    {"WATCH", -2, kAlways | kFast | kControlsMulti | kKeepsCold, kAllKeys, kGroup, "2.2.0",
     "O(1) for every key",
     "Makes the next EXEC run only if the keys have not been changed until then.", "key [key ...]",
     watch},
    {"UNWATCH", 1, kAlways | kFast, {}, kGroup, "2.2.0", "O(1)", "Forgets all watched keys.", "",
     unwatch},
};
// clang-format on

}  // namespace

const std::span<const CommandSpec> kTransactionCommands{kRows};

}  // namespace dyno
