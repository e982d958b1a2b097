// SPDX-License-Identifier: Apache-2.0
//
// Tells those who listen in on writes that this thread's commands are one part of a transaction
// over several owners.
#pragma once

#include "protocol/log_messages.h"
#include "ring/consensus/proposals/commit_wait.h"

namespace dyno {

class RunningPart {
 public:
  // `id` is null for commands of no such transaction.
  RunningPart(const TransactionId* id, const CommitWait& commit_wait) : commit_wait_(commit_wait) {
    if (id == nullptr) return;
    id_ = *id;
    running = this;
  }
  ~RunningPart() { running = nullptr; }
  RunningPart(const RunningPart&) = delete;
  RunningPart& operator=(const RunningPart&) = delete;

  // Null if there is none.
  [[nodiscard]] static const RunningPart* current() { return running; }
  [[nodiscard]] TransactionId id() const { return id_; }
  // Its writes are in an intent, and may yet be undone.
  [[nodiscard]] bool is_withheld() const { return commit_wait_.participant() != nullptr; }

 private:
  static constinit inline thread_local const RunningPart* running = nullptr;

  TransactionId id_;
  const CommitWait& commit_wait_;
};

}  // namespace dyno
