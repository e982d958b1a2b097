// SPDX-License-Identifier: Apache-2.0
#include "ring/transactions/doubt_resolver.h"

#include <utility>

#include "ring/core/planted_fault.h"

namespace dyno {

void DoubtResolver::handle_timeout() {
  for (Doubt& doubt : table_.handle_timeout(host_.now().mono_us)) {
    ask_others(std::make_shared<const Doubt>(std::move(doubt)));
  }
}

void DoubtResolver::ask_others(const Doubted& doubt) {
  struct Poll {
    size_t missing = 0;
    bool is_complete = true;
    bool is_decided = false;
  };
  const LockOrder& prepared = doubt->order;
  if (prepared.others.empty() || is_planted(PlantedFault::kAbortsInDoubt)) {
    return table_.abort(host_.now().mono_us, prepared.id);
  }
  const auto poll = std::make_shared<Poll>(Poll{prepared.others.size()});
  const LockOrder question{
      .verb = LockOrder::Verb::kAsk, .id = prepared.id, .timeout_us = prepared.timeout_us};
  for (const Owner& other : prepared.others) {
    host_.send({request_to(other, question)}, [this, doubt, poll](std::string answer) {
      if (poll->is_decided) return;
      const LockVerdict verdict = read_verdict(std::move(answer)).verdict;
      poll->is_decided = verdict == LockVerdict::kCommitted;
      if (poll->is_decided) return commit(doubt);
      poll->is_complete &= verdict == LockVerdict::kGone;
      if (--poll->missing != 0) return;
      if (poll->is_complete) return table_.abort(host_.now().mono_us, doubt->order.id);
      again(doubt, &DoubtResolver::ask_others);
    });
  }
}

void DoubtResolver::commit(const Doubted& doubt) {
  const LockOrder& prepared = doubt->order;
  Request request = request_to(
      {self_, {}},
      {.verb = LockOrder::Verb::kResolve, .id = prepared.id, .timeout_us = prepared.timeout_us});
  request.keys = doubt->keys;
  request.write = true;
  request.repeatable = false;
  request.level = prepared.level;
  host_.send({std::move(request)}, [this, doubt](std::string answer) {
    if (read_verdict(std::move(answer)).verdict == LockVerdict::kDone) ++host_.counts().resolved;
    again(doubt, &DoubtResolver::commit);
  });
}

void DoubtResolver::again(const Doubted& doubt, void (DoubtResolver::*step)(const Doubted&)) {
  host_.call_at(host_.now().mono_us + doubt->order.timeout_us / 16, [this, doubt, step] {
    if (table_.is_in_doubt(doubt->order.id)) (this->*step)(doubt);
  });
}

}  // namespace dyno
