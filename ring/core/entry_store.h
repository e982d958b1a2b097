// SPDX-License-Identifier: Apache-2.0
//
// The part of the store (store.h) for the entries of a group's log
// (ring/consensus/log/raft_log.h), whose frames have one token each, or are flushes.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "engine/replica/delta/stamp.h"
#include "ring/core/before_images.h"
#include "ring/core/frame.h"
#include "ring/core/slot_set.h"

namespace dyno {

class EntryStore {
 public:
  struct Committed {
    size_t taken = 0;             // Bytes of the frames that are done with.
    std::vector<Token> unmerged;  // Their keys must be pulled from another member.
    bool has_to_wait = false;     // For the disk, or for a long command.
  };

  struct Keys {
    [[nodiscard]] bool empty() const { return slots.empty() && !has_flush; }

    SlotSet slots;
    std::vector<uint64_t> hashes;  // As KeyDigest has them. They may repeat.
    bool has_flush = false;
  };
  enum class Rollback : uint8_t { kDone, kGoesOn, kGivenUp };
  using Tokens = std::span<const TokenRange>;

  virtual ~EntryStore() = default;

  // Merges about `bytes_max`, and at least one frame. Deadlines count as they did when the frames
  // were written, which was at `stamp` or later.
  [[nodiscard]] virtual Committed apply_committed(std::string_view frames, Stamp stamp,
                                                  size_t bytes_max) = 0;
  // As frames for streams.
  [[nodiscard]] virtual std::vector<Frame> split(std::string_view frames, Stamp stamp) = 0;
  // Appends those of their keys. False if they have a flush.
  [[nodiscard]] virtual bool list_tokens(std::string_view frames, std::vector<Token>* tokens) = 0;
  [[nodiscard]] std::vector<Token> tokens_in(std::string_view frames) {
    std::vector<Token> tokens;
    (void)list_tokens(frames, &tokens);
    return tokens;
  }
  [[nodiscard]] bool has_flush(std::string_view frames) {
    std::vector<Token> tokens;
    return !list_tokens(frames, &tokens);
  }

  // For the commands of one transaction.
  [[nodiscard]] virtual std::shared_ptr<BeforeImages> keep_images() = 0;
  // Does a turn's share for the keys with these tokens. REQUIRES: none of its commands runs.
  [[nodiscard]] virtual Rollback roll_back(BeforeImages& images, Tokens ranges) = 0;

  // The next four replace dirty keys (ring/consensus/apply/dirty_keys.h). They go by the keys and
  // flushes of the frames within the ranges. False: it is not done, and must be repeated.
  [[nodiscard]] virtual Keys keys_in(std::string_view frames, Tokens ranges) = 0;
  // Where one is the latest flush of a database, forgets that database's keys and flushes of its
  // tokens.
  [[nodiscard]] virtual bool undo_flushes(std::string_view frames, Tokens ranges) = 0;
  // Leaves no trace of them. The node then adds to counters as a new actor, since it has lost
  // totals.
  [[nodiscard]] virtual bool forget_keys(std::string_view frames, Tokens ranges) = 0;
  // Merges about `bytes_max` of states, or less if it has to wait. Returns how many.
  [[nodiscard]] virtual size_t apply_copy(std::string_view states, size_t bytes_max) = 0;

  // Keys with a later deadline must stay, since an entry that is not merged yet may extend it.
  virtual void limit_expiry(int64_t /*unix_ms*/) {}
};

}  // namespace dyno
