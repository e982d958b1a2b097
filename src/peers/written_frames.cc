// SPDX-License-Identifier: Apache-2.0
#include "src/peers/written_frames.h"

#include "ring/replication/joined_frames.h"

namespace dyno {
namespace {

struct Written {
  JoinedFrames frames;
  JoinedFrames evictions;
  bool are_apart = false;
  bool is_evicting = false;
};

Written& written() {
  static thread_local Written written;
  return written;
}

}  // namespace

void WrittenFrames::follow(const Topology& topology) {
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    owner_sets_[slot].store(topology.owner_set(static_cast<SlotIndex>(slot)),
                            std::memory_order_relaxed);
  }
}

void WrittenFrames::emit(Token token, Stamp stamp, std::string_view frame) {
  Written& mine = written();
  const uint16_t owner_set =
      mine.are_apart ? 0 : owner_sets_[slot_of(token)].load(std::memory_order_relaxed);
  (mine.is_evicting ? mine.evictions : mine.frames).add(owner_set, token, stamp, frame);
}

void WrittenFrames::emit_everywhere(Stamp stamp, std::string_view frame) {
  written().frames.add_everywhere(stamp, frame);
}

std::vector<Frame> WrittenFrames::take() {
  Written& mine = written();
  mine.are_apart = false;
  if (mine.evictions.empty()) return mine.frames.take();
  std::vector<Frame> frames = mine.evictions.take();
  for (Frame& frame : frames) frame.is_eviction = true;
  for (Frame& frame : mine.frames.take()) frames.push_back(std::move(frame));
  return frames;
}

bool WrittenFrames::empty() {
  return written().frames.empty() && written().evictions.empty();
}

void WrittenFrames::keep_apart() {
  written().are_apart = true;
}

void WrittenFrames::set_evicting(bool is_evicting) {
  written().is_evicting = is_evicting;
}

}  // namespace dyno
