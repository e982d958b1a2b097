// SPDX-License-Identifier: Apache-2.0
//
// The writes of this node's commands, on their way from the engine to the ring. Each thread keeps
// its own; the thread that drives a lane hands them over before the lane sends anything.
#pragma once

#include <atomic>
#include <string_view>
#include <vector>

#include "engine/replica/replica.h"
#include "ring/core/frame.h"
#include "ring/core/topology.h"

namespace dyno {

class WrittenFrames final : public FrameSink {
 public:
  explicit WrittenFrames(const Topology& topology) { follow(topology); }

  // Others may be writing: from epoch 1 on, streams check that joined keys have the same holders.
  void follow(const Topology& topology);

  void emit(Token token, Stamp stamp, std::string_view frame) override;
  void emit_everywhere(Stamp stamp, std::string_view frame) override;

  // The calling thread's frames, joined (ring/replication/joined_frames.h) unless keep_apart() was
  // called. Evictions come first, in frames of their own.
  [[nodiscard]] static std::vector<Frame> take();
  [[nodiscard]] static bool empty();
  // Until this thread's next take(), each command's writes stay a frame of their own.
  static void keep_apart();
  // Whether what this thread writes from now on are evictions.
  static void set_evicting(bool is_evicting);

 private:
  std::vector<std::atomic<uint16_t>> owner_sets_ = std::vector<std::atomic<uint16_t>>(kSlotCount);
};

}  // namespace dyno
