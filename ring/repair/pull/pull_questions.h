// SPDX-License-Identifier: Apache-2.0
//
// The unanswered questions of one pull. Those of a step are sent together, are of one kind, and are
// answered in order.
#pragma once

#include <cstdint>
#include <deque>

#include "protocol/check.h"
#include "protocol/peer_message.h"
#include "ring/core/machine.h"
#include "ring/core/outbox.h"
#include "ring/core/planted_fault.h"

namespace dyno {

class PullQuestions {
 public:
  // `next_id` outlives the pull, so that no answer to an earlier one is taken for its own.
  PullQuestions(NodeIndex peer, int64_t answer_max_us, uint64_t& next_id, Outbox& outbox)
      : peer_(peer), answer_max_us_(answer_max_us), next_id_(next_id), outbox_(outbox) {}

  template <class Body>
  void ask(Now now, MessageKind kind, Body& body) {
    DYNO_CHECK(ids_.empty() || kind == kind_);
    kind_ = kind;
    asked_us_ = now.mono_us;
    ids_.push_back(next_id_++);
    write_message(kind, ids_.back(), body, &outbox_.to_nodes[peer_]);
  }
  [[nodiscard]] bool is_next(MessageKind kind, uint64_t id) const {
    return !ids_.empty() && kind == kind_ && ids_.front() == id;
  }
  void pop() {
    DYNO_CHECK(!ids_.empty());
    ids_.pop_front();
  }

  [[nodiscard]] bool empty() const { return ids_.empty(); }
  // Of the last step.
  [[nodiscard]] int64_t asked_us() const { return asked_us_; }
  [[nodiscard]] int64_t answer_max_us() const { return answer_max_us_; }
  // Whether a state that was asked for at that time is too old by now.
  [[nodiscard]] bool is_late(Now now, int64_t since_us) const {
    return now.mono_us - since_us > answer_max_us_ && !is_planted(PlantedFault::kLateAnswers);
  }

 private:
  const NodeIndex peer_;
  const int64_t answer_max_us_;
  uint64_t& next_id_;
  Outbox& outbox_;
  MessageKind kind_{};
  std::deque<uint64_t> ids_;
  int64_t asked_us_ = 0;
};

}  // namespace dyno
