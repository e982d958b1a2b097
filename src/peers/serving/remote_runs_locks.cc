// SPDX-License-Identifier: Apache-2.0
//
// The part of RemoteRuns for transactions over several owners: their orders, and the runs that have
// to wait for their locks.
#include <algorithm>
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/script/script_trace.h"
#include "src/peers/serving/node_locks.h"
#include "src/peers/serving/remote_runs.h"
#include "src/peers/serving/request_text.h"
#include "src/peers/serving/step_expiry.h"

namespace dyno {
namespace {

// An owner that would refuse prepared commands must say so before any commits. So those that it
// might refuse are queued in a transaction that never runs.
std::string trial_of(const Executor& executor, std::string_view commands) {
  std::string trial;
  if (!executor.refuses_writes() && executor.limits().maxmemory_bytes == 0) return trial;
  append_request(&trial, {"MULTI"});
  const bool is_alone = !commands.starts_with(trial);
  for_each_request(commands, [&](Args args) {
    const CommandSpec* spec = executor.commands().find(args);
    if (spec == nullptr || (spec->flags & kWrite) == 0) return;
    // Alone, DEL may pass a full disk.
    if ((spec->flags & kDenyOom) == 0 && (is_alone || !executor.refuses_writes())) return;
    append_request(&trial, {args.begin(), args.end()});
  });
  return trial;
}

}  // namespace

bool RemoteRuns::passes_locks(bool* is_late) {
  Job& job = *current_;
  LockTable& table = node_.locks.table();
  const uint64_t epoch = table.epoch();
  const auto wait = [&] {
    job.progress.lock_epoch = epoch;
    note_needs(job);
    park(std::move(current_));
    return false;
  };
  if (!job.order) {
    // If it stopped halfway, the transaction's writes would wait for those that it has made.
    if (*is_late || job.run.leader_states == nullptr || job.run.keys.size() < 2) return true;
    std::vector<Token> tokens;
    for (const RequestKey& key : job.run.keys) tokens.push_back(key.token);
    return !table.holds_up(tokens, job.run.write) || wait();
  }
  const LockOrder& order = job.order->order();
  if (job.order->is_admitted()) {
    // Other owners have committed it.
    *is_late &= !order.runs_prepared() || order.is_atomic;
    return true;
  }
  const OrderRun::Next next = job.order->admit(order_place(), *is_late, &job.run);
  if (next == OrderRun::Next::kWait) return wait();
  if (next == OrderRun::Next::kRun) {
    if (order.prepares) job.run.command = trial_of(node_.context.executor, job.run.command);
    return true;
  }
  job.progress = {};
  Coordinator::Ran ran;
  ran.commit_wait.begin(job.run.leader_states);
  ran.reply = job.order->conclude(order_place(), job.run, {}, &ran.commit_wait, &ran.frames);
  ran.quiet = quiet_of(job);
  job.order.reset();
  lane_.ran(ring_now(), std::exchange(job.run, {}).run, std::move(ran));
  return false;
}

void RemoteRuns::try_script(Client& session, const SessionFacts& facts, Job& job,
                            Attempt* attempt) {
  ScriptTrace trace([&] { job.order->withhold(&attempt->progress.commit_wait); });
  session.script_trace = &trace;
  const int64_t began_ms = unix_time_ms();
  run_requests(session, facts, job, attempt);
  session.script_trace = nullptr;
  if (!trace.has_left()) return;
  job.order->go_on();
  (void)has_lapsed(job, began_ms);
  session.out.clear();
  session.out.append(trace.take());
}

bool RemoteRuns::has_lapsed(const Job& job, int64_t began_ms) {
  Participant* participant = job.order->participant();
  if (participant == nullptr) return false;
  const int64_t earliest_ms =
      exchange_expiry(node_.context.executor, *participant, job.run, began_ms);
  return earliest_ms <= std::max(unix_time_ms(), stamp_ms(store_.clock.clock()));
}

OrderRun::Place RemoteRuns::order_place() {
  return {node_.locks.table(),      node_.logs,        store_.entries, node_.ring.self(),
          lane_.topology().epoch(), ring_now().mono_us};
}

void RemoteRuns::apply_order(const LockOrder& order, Session& session, SessionFacts* facts) {
  session.queues_for_ring = !order.prepares;
  // They were checked when the locks were granted.
  if (order.runs_prepared()) facts->watched.clear();
  // Each reply of the trial counts.
  if (order.prepares) facts->is_transaction = false;
}

}  // namespace dyno
