// SPDX-License-Identifier: Apache-2.0
//
// The part of RemoteRuns for transactions over several owners: their orders, and the runs that have
// to wait for their locks.
#include <utility>

#include "src/peers/lane_driver.h"
#include "src/peers/remote_runs.h"
#include "src/peers/request_text.h"
#include "src/peers/ring_node.h"

namespace dyno {
namespace {

bool commits(const LockOrder& order) {
  return order.verb == LockOrder::Verb::kCommit || order.verb == LockOrder::Verb::kResolve;
}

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
  LockTable& table = node_.locks().table();
  const uint64_t epoch = table.epoch();
  const auto wait = [&] {
    job.progress.lock_epoch = epoch;
    note_needs(job);
    park(std::move(current_));
    return false;
  };
  if (!job.order) {
    // If it stopped halfway, the transaction's writes would wait for those that it has made.
    if (*is_late || job.run.tenures == nullptr || job.run.keys.size() < 2) return true;
    std::vector<Token> tokens;
    for (const RequestKey& key : job.run.keys) tokens.push_back(key.token);
    return !table.holds_up(tokens, job.run.write) || wait();
  }
  const LockOrder& order = *job.order;
  if (job.is_admitted) {
    *is_late &= !commits(order);
    return true;
  }
  std::optional<LockVerdict> verdict = LockVerdict::kGone;
  if (!*is_late || !job.run.write) {
    verdict =
        table.admit(ring_now().mono_us, order, job.run.keys, &job.run.context, &job.run.command);
  }
  if (!verdict) return wait();
  if (verdict == LockVerdict::kDone && !job.run.context.empty()) {
    // A step that has waited for the disk must still have its locks.
    job.is_admitted = order.verb != LockOrder::Verb::kStep;
    if (order.prepares) job.run.command = trial_of(node_.context().executor, job.run.command);
    return true;
  }
  job.progress = {};
  lane_.ran(ring_now(), std::exchange(job.run, {}).run, {with_verdict(*verdict, node_.self(), {})});
  return false;
}

void RemoteRuns::apply_order(const LockOrder& order, Session& session, SessionFacts* facts) {
  session.queues_for_ring = !order.prepares;
  // They were checked when the locks were granted.
  if (commits(order)) facts->watched.clear();
  // Each reply of the trial counts.
  if (order.prepares) facts->is_transaction = false;
}

std::string RemoteRuns::conclude_order(const LockOrder& order, std::string_view replies) {
  if (commits(order)) node_.locks().table().committed(ring_now().mono_us, order.id);
  return with_verdict(LockVerdict::kDone, node_.self(), replies);
}

}  // namespace dyno
