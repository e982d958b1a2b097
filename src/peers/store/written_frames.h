// SPDX-License-Identifier: Apache-2.0
//
// The writes of this node's commands, on their way from the engine to the ring. Each thread keeps
// its own; the thread that drives a lane hands them over before the lane sends anything. Those
// of a leader's commands go into its logs instead.
#pragma once

#include <atomic>
#include <mutex>
#include <string_view>
#include <vector>

#include "engine/base/system_clock.h"
#include "engine/replica/replica.h"
#include "ring/consensus/proposals/held_publications.h"
#include "ring/core/frame.h"
#include "ring/core/topology.h"

namespace dyno {

class WrittenFrames final : public FrameSink {
 public:
  // While it lasts, this thread's commands run as a leader's, with the leader states of the commit
  // wait, unless that is null. What they publish waits in `messages`. `keeps_frames`: take() has
  // their frames all the same.
  class AsLeader {
   public:
    AsLeader(HeldPublications* messages, CommitWait* commit_wait, bool keeps_frames = false)
        : is_on_(commit_wait != nullptr), messages_(messages, commit_wait, monotonic_us) {
      if (is_on_) use(commit_wait, keeps_frames);
    }
    ~AsLeader() {
      if (is_on_) use(nullptr, false);
    }
    AsLeader(const AsLeader&) = delete;
    AsLeader& operator=(const AsLeader&) = delete;

   private:
    static void use(CommitWait* commit_wait, bool keeps_frames);

    const bool is_on_;
    HeldPublications::Scope messages_;
  };

  WrittenFrames(const Topology& topology, NodeIndex self) : self_(self) { follow(topology); }

  // Others may be writing: from epoch 1 on, streams check that joined keys have the same holders.
  void follow(const Topology& topology);

  void emit(Token token, Stamp stamp, std::string_view frame) override;
  void emit_everywhere(Stamp stamp, std::string_view frame) override;
  [[nodiscard]] bool is_sole_writer(Token token) const override;
  void commit(const std::function<void()>& store) override;

  // That of the innermost AsLeader of this thread; null if there is none.
  [[nodiscard]] static const CommitWait* commit_wait();
  // See EntryWriter::add_reply().
  static void add_reply(Token token, uint64_t request_id, std::string_view reply);

  // The calling thread's frames, joined (ring/replication/joined_frames.h). Evictions come first,
  // in frames of their own.
  [[nodiscard]] static std::vector<Frame> take();
  [[nodiscard]] static bool empty();
  // Whether what this thread writes from now on are evictions.
  static void set_evicting(bool is_evicting);

 private:
  const NodeIndex self_;
  std::vector<std::atomic<uint16_t>> owner_sets_ = std::vector<std::atomic<uint16_t>>(kSlotCount);
  std::atomic<bool> has_one_dc_{false};
  std::mutex mutex_;
  RangeSet held_;  // Guarded by mutex_.
};

}  // namespace dyno
