// SPDX-License-Identifier: Apache-2.0
#include "ring/transactions/atomic_commit.h"

#include <algorithm>
#include <utility>

namespace dyno {
namespace {

bool writes(const AtomicCommit::Member& member) {
  return !member.standing.groups.empty() &&
         (member.has_commands ||
          std::ranges::any_of(member.standing.groups, &LockStanding::InGroup::has_intent));
}

}  // namespace

// It gets one order less than the others, so it should be another node.
AtomicCommit::Member* AtomicCommit::choose_decider() {
  Member* decider = nullptr;
  for (Member& member : members_) {
    if (writes(member) && (decider == nullptr || decider->node == host_.self())) decider = &member;
  }
  return decider;
}

void AtomicCommit::run(Then then) {
  then_ = std::move(then);
  decider_ = choose_decider();
  if (decider_ != nullptr) decider_name_ = decider_->standing.groups.front().group_term;
  for (Member& member : members_) {
    const bool is_asked = &member == decider_ ? member.standing.groups.size() > 1
                                              : writes(member) || !member.is_leased;
    if (!is_asked) continue;
    ++missing_;
    send(member, LockOrder::Verb::kPrepare,
         [this, &member](LockReply reply) { prepared(member, std::move(reply)); });
  }
  missing_ == 0 ? decide() : void(++host_.counts().round_trips);
}

void AtomicCommit::send(Member& member, LockOrder::Verb verb, std::function<void(LockReply)> then) {
  LockOrder order = order_;
  order.verb = verb;
  order.decider = decider_name_;
  if (verb == LockOrder::Verb::kDecide) order.participants = participants_;
  Request request = request_to({member.node, member.keys.front()}, order);
  if (member.has_commands) request.keys = member.keys;
  request.write = true;
  request.repeatable = false;
  // Other data centers get nothing before it is committed.
  const bool commits = verb != LockOrder::Verb::kPrepare;
  request.level = commits ? order.level : Level::kDcQuorum;
  // The client's reply waits for the compactions that its commands cause.
  host_.send({std::move(request), commits ? client_ : 0, member.has_commands ? client_ : 0},
             [self = shared_from_this(), then = std::move(then)](std::string answer) {
               if (self->then_) then(read_verdict(std::move(answer)));
             });
}

void AtomicCommit::prepared(Member& member, LockReply reply) {
  if (reply.verdict == LockVerdict::kUnknown) reply.verdict = LockVerdict::kGone;
  if (reply.verdict != LockVerdict::kDone) return end(std::move(reply));
  if (std::exchange(member.has_commands, false)) member.reply = std::move(reply.bytes);
  member.is_released = &member != decider_;
  const size_t before = participants_.size();
  for (const auto& [group_term, has_intent] : reply.standing.groups) {
    if (has_intent && group_term.group != decider_name_.group) participants_.push_back(group_term);
  }
  if (participants_.size() != before) unfinished_.push_back(&member);
  if (--missing_ == 0) decide();
}

void AtomicCommit::decide() {
  if (decider_ == nullptr) return end({LockVerdict::kDone});
  is_deciding_ = true;
  ++host_.counts().round_trips;
  send(*decider_, LockOrder::Verb::kDecide, [this](LockReply reply) {
    if (reply.verdict != LockVerdict::kDone) return end(std::move(reply));
    if (std::exchange(decider_->has_commands, false)) decider_->reply = std::move(reply.bytes);
    decider_->is_released = true;
    finish();
  });
}

void AtomicCommit::finish() {
  const bool waits = host_.awaits_other_dcs(order_.level) && !unfinished_.empty();
  missing_ = unfinished_.size();
  for (Member* member : unfinished_) {
    send(*member, LockOrder::Verb::kFinish, [this](const LockReply& reply) {
      const bool is_done = reply.verdict == LockVerdict::kDone;
      if (!is_done || --missing_ == 0) end({is_done ? LockVerdict::kDone : LockVerdict::kUnknown});
    });
  }
  if (!waits) end({LockVerdict::kDone});
}

void AtomicCommit::interrupt() {
  if (then_ && !is_deciding_) end({LockVerdict::kGone});
}

void AtomicCommit::end(LockReply reply) {
  const std::shared_ptr<AtomicCommit> self = shared_from_this();
  std::exchange(then_, {})(std::move(reply));
}

}  // namespace dyno
