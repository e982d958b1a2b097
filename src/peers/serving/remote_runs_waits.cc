// SPDX-License-Identifier: Apache-2.0
//
// The part of RemoteRuns for blocking commands that wait: until they are served, time out, or lose
// their client.
#include <utility>

#include "engine/base/system_clock.h"
#include "engine/execution/blocking.h"
#include "src/peers/serving/remote_runs.h"

namespace dyno {

void RemoteRuns::begin_wait(const Job& job, std::unique_ptr<Client> session) {
  const uint64_t run = job.run.run;
  session->former_waiter = nullptr;
  const int64_t deadline_ms = session->waiter->end_ms();
  if (deadline_ms != 0) deadlines_.insert({deadline_ms, run});
  blocked_[run] = {std::move(session), job.wait};
  lane_.blocked(ring_now(), run);
  if (lane_.coordinator().is_withdrawn(run)) end_wait(run);
}

void RemoteRuns::withdraw(uint64_t run) {
  // A command that waits at several owners ends its other slices when the first has timed out.
  constexpr int64_t kSoonMs = 50;
  const auto found = blocked_.find(run);
  if (found == blocked_.end()) return;
  end_wait(run, found->second.session->waiter->deadline_ms < unix_time_ms() + kSoonMs);
}

void RemoteRuns::served(uint64_t run, const std::shared_ptr<Waiter>& waiter) {
  auto found = blocked_.find(run);
  if (found == blocked_.end()) {
    for (const auto& job : parked_) {
      if (job->run.run == run && job->away) job->away->served = waiter;
    }
    return;
  }
  if (found->second.session->waiter != waiter) return;
  if (waiter->state.load() == Waiter::kAway) {
    keep_place(found->second.wait, waiter);
  } else if (waiter->keys.size() > 1) {
    node_.context.executor.leave_queues(waiter);
  }
  std::string reply(waiter->reply.view());
  reply_bytes_ += reply.size();
  const bool is_served = !waiter->has_to_ask_again.load();
  forget_blocked(run);
  // The element that it received was removed by another client's write.
  lane_.ran(ring_now(), run,
            {.reply = std::move(reply),
             .logged = log_ == nullptr ? 0 : log_->end(),
             .was_served = is_served});
}

void RemoteRuns::time_out(int64_t now_ms) {
  while (!deadlines_.empty() && deadlines_.begin()->first <= now_ms) {
    const uint64_t run = deadlines_.begin()->second;
    deadlines_.erase(deadlines_.begin());
    end_wait(run, /*may_keep_place=*/true);
  }
  places_.give_up_old(now_ms);
}

void RemoteRuns::end_wait(uint64_t run, bool may_keep_place) {
  const std::shared_ptr<Waiter> waiter = blocked_.at(run).session->waiter;
  const WaitPlace wait = blocked_.at(run).wait;
  const bool keeps_place = may_keep_place && wait.step == WaitPlace::Step::kWaitsOn;
  if (!waiter->claim(keeps_place ? Waiter::kAway : Waiter::kClaimed)) return;
  keeps_place ? keep_place(wait, waiter) : node_.context.executor.leave_queues(waiter);
  Reply reply(&waiter->reply, waiter->protocol);
  reply.null_array();
  forget_blocked(run);
  lane_.ran(ring_now(), run, {std::string(waiter->reply.view())});
}

void RemoteRuns::keep_place(WaitPlace wait, const std::shared_ptr<Waiter>& waiter) {
  places_.keep(unix_time_ms() + node_.context.config.ring.timeout_ms.load() / 10, wait.id, waiter);
}

void RemoteRuns::forget_blocked(uint64_t run) {
  const auto found = blocked_.find(run);
  deadlines_.erase({found->second.session->waiter->end_ms(), run});
  blocked_.erase(found);
}

}  // namespace dyno
