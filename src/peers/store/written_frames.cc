// SPDX-License-Identifier: Apache-2.0
#include "src/peers/store/written_frames.h"

#include "engine/replica/unlogged_stamps.h"
#include "ring/consensus/proposals/entry_writer.h"
#include "ring/replication/joined_frames.h"
#include "src/peers/store/logged_flush.h"

namespace dyno {
namespace {

struct Written {
  JoinedFrames frames;
  JoinedFrames evictions;
  JoinedFrames logged;
  EntryWriter entries;
  const CommitWait* commit_wait = nullptr;
  bool keeps_logged = false;
  bool is_evicting = false;
};

Written& written() {
  static thread_local Written written;
  return written;
}

}  // namespace

void WrittenFrames::follow(const Topology& topology) {
  has_one_dc_.store(topology.dcs().size() == 1);
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    owner_sets_[slot].store(topology.owner_set(static_cast<SlotIndex>(slot)),
                            std::memory_order_relaxed);
  }
  const std::lock_guard lock(mutex_);
  held_ = topology.node(self_).held;
}

void WrittenFrames::emit(Token token, Stamp stamp, std::string_view frame) {
  Written& mine = written();
  const bool is_logged = !mine.is_evicting && mine.entries.add(token, stamp, frame);
  if (is_logged && !mine.keeps_logged) return;
  JoinedFrames& frames = mine.is_evicting ? mine.evictions : is_logged ? mine.logged : mine.frames;
  frames.add(owner_sets_[slot_of(token)].load(std::memory_order_relaxed), token, stamp, frame);
}

void WrittenFrames::emit_everywhere(Stamp stamp, std::string_view frame) {
  Written& mine = written();
  const std::lock_guard lock(mutex_);
  if (!log_flush(mine.entries, held_, stamp, frame)) {
    mine.frames.add_everywhere(stamp, frame);
  } else if (mine.keeps_logged) {
    mine.logged.add_everywhere(stamp, frame);
  }
}

bool WrittenFrames::is_sole_writer(Token token) const {
  return has_one_dc_.load(std::memory_order_relaxed) && written().entries.has_log_for(token);
}

void WrittenFrames::commit(const std::function<void()>& store) {
  written().entries.commit(store);
}

void WrittenFrames::add_reply(Token token, uint64_t request_id, std::string_view reply) {
  written().entries.add_reply(token, request_id, reply);
}

const CommitWait* WrittenFrames::commit_wait() {
  return written().commit_wait;
}

void WrittenFrames::AsLeader::use(CommitWait* commit_wait, bool keeps_frames) {
  written().commit_wait = commit_wait;
  Written& mine = written();
  mine.entries.use(commit_wait);
  mine.keeps_logged = keeps_frames;
  draws_logged_stamps = commit_wait != nullptr;
}

std::vector<Frame> WrittenFrames::take() {
  Written& mine = written();
  if (mine.evictions.empty() && mine.logged.empty()) return mine.frames.take();
  std::vector<Frame> frames = mine.evictions.take();
  for (Frame& frame : frames) frame.is_eviction = true;
  for (Frame& frame : mine.frames.take()) frames.push_back(std::move(frame));
  for (Frame& frame : mine.logged.take()) frames.emplace_back(std::move(frame)).is_in_log = true;
  return frames;
}

bool WrittenFrames::empty() {
  return written().frames.empty() && written().evictions.empty();
}

void WrittenFrames::set_evicting(bool is_evicting) {
  written().is_evicting = is_evicting;
}

}  // namespace dyno
