// SPDX-License-Identifier: Apache-2.0
//
// Holds back the messages that a leader's commands publish, such as keyspace notifications, or
// PUBLISH in a script. Like a reply, a message is sent when all that its command has written or
// read is committed. If that fails, the message is dropped. That counts as a loss if the writes may
// have taken effect. Thread-safe.
#pragma once

#include <algorithm>
#include <atomic>
#include <deque>
#include <functional>
#include <mutex>
#include <vector>

#include "ring/consensus/proposals/commit_wait.h"

namespace dyno {

class HeldPublications {
 public:
  using Send = std::function<void()>;

  // While it lasts, this thread's messages are held by the commit wait, unless that is null.
  class Scope {
   public:
    Scope(HeldPublications* messages, const CommitWait* commit_wait, int64_t (*now_us)())
        : messages_(messages), commit_wait_(commit_wait), now_us_(now_us) {
      if (commit_wait_ != nullptr) current = this;
    }
    ~Scope() {
      if (commit_wait_ == nullptr) return;
      current = nullptr;
      if (!sends_.empty()) messages_->hold(*commit_wait_, now_us_(), std::move(sends_));
    }
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;

   private:
    friend class HeldPublications;

    HeldPublications* const messages_;
    const CommitWait* const commit_wait_;
    int64_t (*const now_us_)();
    std::vector<Send> sends_;
  };

  [[nodiscard]] static bool is_holding() { return current != nullptr; }
  // It is, and until the commit other nodes may answer reads without the command's writes.
  [[nodiscard]] static bool has_readers() {
    return is_holding() && std::ranges::any_of(current->commit_wait_->leader_states()->all,
                                               &LeaderState::has_readers);
  }
  // At once, unless is_holding(). `send` must not publish anything else.
  static void send(Send send) {
    is_holding() ? current->sends_.push_back(std::move(send)) : send();
  }

  // Until the commit wait is confirmed, or until its participant commits.
  void hold(CommitWait commit_wait, int64_t now_us, std::vector<Send> sends);
  // Sends what is due, in the order of the commands.
  void release() {
    if (has_any_.load()) release_some();
  }
  void note_loss() { has_lost_.store(true); }
  [[nodiscard]] bool take_loss() { return has_lost_.exchange(false); }
  // Nothing waits, and no loss is left to take.
  [[nodiscard]] bool is_settled() const { return !has_any_.load() && !has_lost_.load(); }

 private:
  struct Held {
    CommitWait commit_wait;
    std::vector<Send> sends;
  };

  void release_some();

  static inline constinit thread_local Scope* current = nullptr;
  std::atomic<bool> has_any_{false};
  std::atomic<bool> has_lost_{false};
  std::mutex mutex_;  // Guards held_.
  std::deque<Held> held_;
};

}  // namespace dyno
