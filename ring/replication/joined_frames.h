// SPDX-License-Identifier: Apache-2.0
//
// Collects the frames that a node's commands write, in as few frames as possible: frames of
// different commands are joined, one behind the other, if their keys have the same owners in every
// rack. Streams number, keep, send and acknowledge the result as one frame; the receiver merges its
// parts one by one. So a replica costs the node little more than the bytes.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/replica/delta/stamp.h"
#include "protocol/token.h"
#include "ring/core/frame.h"

namespace dyno {

// Not thread-safe.
class JoinedFrames {
 public:
  // Few enough to be merged without a noticeable pause.
  static constexpr size_t kJoinedMax = 32;
  static constexpr size_t kJoinedBytesMax = size_t{4} << 10;

  // Adds what a command wrote, for the owners of the token. `owner_set`: see Topology; 0: it stays
  // a separate frame.
  void add(uint16_t owner_set, Token token, Stamp stamp, std::string_view frame) {
    Frame* open = owner_set == 0 ? nullptr : find(owner_set);
    if (open == nullptr || open->tokens.size() == kJoinedMax ||
        open->bytes.size() + frame.size() > kJoinedBytesMax) {
      frames_.push_back({stamp, {token}, std::string(frame), owner_set});
      return;
    }
    open->tokens.push_back(token);
    open->bytes += frame;
    open->stamp = std::min(open->stamp, stamp);
  }
  // For every node.
  void add_everywhere(Stamp stamp, std::string_view frame) {
    frames_.push_back({stamp, {}, std::string(frame)});
  }

  [[nodiscard]] bool empty() const { return frames_.empty(); }
  // All frames since the last call.
  [[nodiscard]] std::vector<Frame> take() { return std::exchange(frames_, {}); }

 private:
  // How far back find() looks: with several nodes per rack, writes for different owners alternate.
  static constexpr size_t kOpenMax = 8;

  // The latest frame for these owners, if it is among the last few. None overtakes a flush.
  [[nodiscard]] Frame* find(uint16_t owner_set) {
    const size_t end = frames_.size();
    for (size_t i = end; i > 0 && end - i < kOpenMax && !frames_[i - 1].tokens.empty(); --i) {
      if (frames_[i - 1].owner_set == owner_set) return &frames_[i - 1];
    }
    return nullptr;
  }

  std::vector<Frame> frames_;
};

}  // namespace dyno
