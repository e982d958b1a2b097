// SPDX-License-Identifier: Apache-2.0
//
// What must happen before a leader may send the replies of some commands. The entries that they
// have written, or whose writes they have read, must be committed. And the lease must have lasted
// while they read. Nothing blocks in here: whoever holds the replies asks for outcome() again when
// CommitWaitWatch says so. For one thread at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "ring/consensus/proposals/leader_state.h"

namespace dyno {

class BeforeImages;
class WriteIntent;
class Participant;

class CommitWait {
 public:
  enum class Outcome : uint8_t {
    kPending,
    kConfirmed,
    kVoid,     // The commands have had no effect, and their replies may be wrong.
    kUnknown,  // They may have had one.
  };

  // Forgets what earlier commands had to wait for. The next ones are about to run with these leader
  // states. `request_id`: see RequestId::number.
  void begin(const SharedLeaderStates& leader_states, uint64_t request_id = 0) {
    request_id_ = request_id;
    if (leader_states_ != leader_states) leader_states_ = leader_states;
    claims_.clear();
    intents_.clear();
    participant_ = nullptr;
    images_ = nullptr;
    has_lasting_effect_ = has_seen_dirty_ = false;
  }
  [[nodiscard]] const SharedLeaderStates& leader_states() const { return leader_states_; }
  // Not 0: the next write is the first of the request with this ID.
  [[nodiscard]] uint64_t take_request_id() { return std::exchange(request_id_, 0); }
  // Not null: what the commands write and publish is withheld, in the intents of this one.
  [[nodiscard]] Participant* participant() const { return participant_; }
  void withhold_in(Participant* participant) { participant_ = participant; }
  // Not null: they may come to be withheld, so what they overwrite is kept in these.
  [[nodiscard]] const std::shared_ptr<BeforeImages>& images() const { return images_; }
  void keep_images_in(std::shared_ptr<BeforeImages> images) { images_ = std::move(images); }
  // Nothing is to be waited for.
  [[nodiscard]] bool empty() const {
    return claims_.empty() && intents_.empty() && !has_seen_dirty_;
  }
  [[nodiscard]] bool has_written() const;

  void note_written(LeaderState& leader_state, uint64_t index);
  // They have done something that cannot be undone, since it is in no log.
  void note_lasting_effect() { has_lasting_effect_ = true; }
  [[nodiscard]] bool has_lasting_effect() const { return has_lasting_effect_; }
  // The commands have used keys with these tokens, or any if there are none. `now_us` is later.
  void note_read(std::span<const Token> tokens, int64_t now_us);
  void note_read(LeaderState& leader_state, uint64_t index, int64_t now_us);
  // The same without a lease: for state that is passed on.
  void note_seen(LeaderState& leader_state, uint64_t index);
  void note_seen(std::shared_ptr<const WriteIntent> intent) {
    intents_.push_back(std::move(intent));
  }
  // Keys with writes that were not committed (dirty_keys.h).
  void note_seen_dirty() { has_seen_dirty_ = true; }
  // Some entry so far may have written for them, as for a pop that has waited.
  void note_served(std::span<const Token> tokens);
  // REQUIRES: the same leader states.
  void add(const CommitWait& other);

  [[nodiscard]] Outcome outcome() const;

 private:
  struct Claim {
    LeaderState* leader_state = nullptr;
    uint64_t first_written = LeaderState::kNoIndex;
    uint64_t index = 0;
    int64_t read_us = INT64_MIN;
  };

  [[nodiscard]] Claim& claim_on(LeaderState& leader_state);

  SharedLeaderStates leader_states_;
  std::vector<Claim> claims_;
  std::vector<std::shared_ptr<const WriteIntent>> intents_;
  Participant* participant_ = nullptr;
  std::shared_ptr<BeforeImages> images_;
  uint64_t request_id_ = 0;
  bool has_lasting_effect_ = false;
  bool has_seen_dirty_ = false;
};

}  // namespace dyno
