// SPDX-License-Identifier: Apache-2.0
//
// Collects the frames that one thread's commands write at a leader. When a command ends, it adds
// them to the open entries of their groups (leader_state.h), or to the write intents of the
// command's transaction (write_intent.h). A command's frames for one group are never split between
// entries.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ring/consensus/proposals/commit_wait.h"

namespace dyno {

class EntryWriter {
 public:
  // The following commands write into the groups that CommitWait::begin() has named, and the commit
  // wait learns which entries they write. Null: they write into no log.
  void use(CommitWait* commit_wait) {
    if (images_ != nullptr || (commit_wait != nullptr && commit_wait->images() != nullptr))
        [[unlikely]]
      keep_images_of(commit_wait);
    commit_wait_ = commit_wait;
    replies_.clear();
  }
  [[nodiscard]] CommitWait* commit_wait() const { return commit_wait_; }

  [[nodiscard]] bool has_log_for(Token token) const {
    return commit_wait_ != nullptr && commit_wait_->leader_states()->of(token) != nullptr;
  }
  // False: the frame is for no log, and has to go through the streams.
  [[nodiscard]] bool add(Token token, Stamp stamp, std::string_view frame);
  // It concerns all keys of that group.
  void add_flush(LeaderState& leader_state, Stamp stamp, std::string_view frame) {
    add_to(leader_state, stamp, frame).has_flush = true;
  }
  // The command serves a pop that has waited with this request ID. The entry that has what the pop
  // takes then has its reply.
  void add_reply(Token token, uint64_t request_id, std::string_view reply);
  [[nodiscard]] bool empty() const { return count_ == 0; }
  // The command has ended, and still has its slots. This only adds its frames to the open entries:
  // Raft commits them later. See LeaderState::write() for `store`.
  void commit(const std::function<void()>& store);

 private:
  struct Part {
    LeaderState* leader_state = nullptr;
    std::shared_ptr<WriteIntent> intent;  // If it is withheld.
    Stamp stamp = 0;
    bool has_flush = false;
    std::vector<Token> tokens;
    std::string frames;
  };

  void keep_images_of(const CommitWait* commit_wait);
  Part& add_to(LeaderState& leader_state, Stamp stamp, std::string_view frame);
  void write_from(size_t first, const std::function<void()>& store);

  CommitWait* commit_wait_ = nullptr;
  std::shared_ptr<BeforeImages> images_;  // They listen to this thread.
  std::vector<Part> parts_;  // The first `count_` are in use; the others keep their memory.
  size_t count_ = 0;
  std::vector<std::pair<const LeaderState*, std::string>> replies_;
};

}  // namespace dyno
