// SPDX-License-Identifier: Apache-2.0
#include "ring/transactions/order_run.h"

#include <algorithm>
#include <functional>

#include "ring/core/planted_fault.h"

namespace dyno {

OrderRun::Next OrderRun::admit(const Place& place, bool is_late, Outbox::Run* run) {
  if (is_admitted_) return Next::kRun;
  participant_ = nullptr;
  images_ = nullptr;
  verdict_ = order_.verb == LockOrder::Verb::kFinish ? LockVerdict::kDone : LockVerdict::kGone;
  if (verdict_ == LockVerdict::kDone || (is_late && run->write)) return Next::kConclude;
  const std::optional<LockVerdict> verdict =
      place.table.admit(place.now_us, order_, run->keys, &run->context, &run->command);
  if (!verdict) return Next::kWait;
  verdict_ = *verdict;
  if (verdict_ == LockVerdict::kDone && order_.is_atomic && !take_part(place, *run)) {
    place.table.release(place.now_us, order_);
    participant_ = nullptr;
    verdict_ = LockVerdict::kGone;
  }
  // Several logs need a decision.
  if (order_.may_end && participant_ != nullptr && participant_->standing(0, 0).groups.size() > 1) {
    go_on();
    return Next::kConclude;
  }
  if (verdict_ != LockVerdict::kDone || run->context.empty()) return Next::kConclude;
  if (participant_ != nullptr && (writes() || order_.may_end)) {
    images_ = participant_->images(place.store);
  }
  // A step that has waited for the disk must still have its locks.
  is_admitted_ = order_.verb != LockOrder::Verb::kStep;
  return Next::kRun;
}

bool OrderRun::take_part(const Place& place, const Outbox::Run& run) {
  using Verb = LockOrder::Verb;
  participant_ = place.table.participant(order_.id, place.logs);
  if (participant_ == nullptr) return false;
  if (!participant_->is_intact(run.leader_states.get()) &&
      !is_planted(PlantedFault::kTrustsOldLocks)) {
    return false;
  }
  if (order_.verb == Verb::kRenew) return true;
  // Only a flush comes with leader states.
  if (order_.is_whole)
    return run.leader_states == nullptr || participant_->join_all(*run.leader_states);
  if (run.leader_states == nullptr) return false;
  if (order_.verb == Verb::kPrepare) return !participant_->is_rival_of(order_.decider);
  // One whose outcome is in doubt goes to the next leader, which may take part in other groups.
  if (order_.verb == Verb::kDecide) return participant_->is_decider(order_.decider);
  return participant_->join(*run.leader_states, run.keys);
}

std::vector<SharedIntent> OrderRun::end(const Place& place, const Outbox::Run& run,
                                        CommitWait* commit_wait) {
  std::vector<SharedIntent> committed;
  bool releases = order_.verb == LockOrder::Verb::kDecide;
  if (releases) {
    const WriteIntent::Commit decision{
        .participants = order_.participants, .request_id = run.request_id, .now_us = place.now_us};
    if (SharedIntent intent = participant_->decide(decision, commit_wait))
      committed = {std::move(intent)};
  } else if (order_.verb == LockOrder::Verb::kPrepare) {
    participant_->prepare(order_.decider, place.now_us, commit_wait);
    releases = std::ranges::none_of(participant_->standing(0, 0).groups, [&](const auto& each) {
      return each.group_term.group == order_.decider.group;
    });
  } else if (order_.verb == LockOrder::Verb::kFinish && run.leader_states != nullptr) {
    for (SharedIntent& intent : place.logs.intents().of(order_.id)) {
      const auto is_its = [&](const SharedLeaderState& each) {
        return each.get() == &intent->leader_state();
      };
      if (intent->is_inherited() || std::ranges::none_of(run.leader_states->all, is_its) ||
          !intent->commit({.now_us = place.now_us})) {
        continue;
      }
      commit_wait->note_written(intent->leader_state(), intent->index());
      committed.push_back(std::move(intent));
    }
  }
  if (releases) place.table.release(place.now_us, order_);
  return committed;
}

std::string OrderRun::conclude(const Place& place, const Outbox::Run& run, std::string_view replies,
                               CommitWait* commit_wait, std::vector<Frame>* frames) {
  commit_wait->keep_images_in(images_ = nullptr);
  if (verdict_ != LockVerdict::kDone) return with_verdict(verdict_, place.self, {});
  if (order_.may_end) {
    place.table.release(place.now_us, order_);
    participant_ = nullptr;
    return with_verdict(LockVerdict::kCommitted, place.self, replies);
  }
  if (!order_.is_atomic) {
    if (order_.runs_prepared()) place.table.committed(place.now_us, order_.id);
    return with_verdict(verdict_, place.self, replies);
  }
  if (commit_wait->participant() != nullptr) std::erase_if(*frames, std::mem_fn(&Frame::is_in_log));
  commit_wait->withhold_in(nullptr);
  // The owner has refused at last what it had accepted.
  if (order_.runs_prepared() && replies.starts_with('-')) {
    place.table.release(place.now_us, order_);
    participant_ = nullptr;
    return std::string(replies);
  }
  for (const SharedIntent& intent : end(place, run, commit_wait)) {
    if (!run.keeps_frames) break;
    for (Frame& frame : place.store.split(intent->frames(), intent->stamp())) {
      frames->emplace_back(std::move(frame)).is_in_log = true;
    }
  }
  const std::shared_ptr<Participant> participant = std::move(participant_);
  return with_standing(
      participant ? participant->standing(place.now_us, place.epoch) : LockStanding(), place.self,
      replies);
}

}  // namespace dyno
