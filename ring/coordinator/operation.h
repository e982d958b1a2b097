// SPDX-License-Identifier: Apache-2.0
//
// A request, or a pull of keys, from its beginning to its answer: a head that all kinds have, and a
// state for each thing that it may do. The states lie side by side, since a request that was
// forwarded may come to run here, and since a spare operation keeps their buffers (pool.h).
//
//   read    new > (parked | forwarded | fetching)* > running > committing
//   write   new > (parked | queued | forwarded)* > running > committing > acking
//   pull    new > pulling > resting
//
// Phases that the level does not need are left out, and any phase may be the last. A request that
// has run at a leader whose entries were not committed is routed anew.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/peer_message.h"
#include "ring/consensus/proposals/commit_wait.h"
#include "ring/consensus/raft/read_lease.h"
#include "ring/core/frame.h"
#include "ring/core/key_store.h"
#include "ring/core/log_disk.h"
#include "ring/core/machine.h"
#include "ring/core/outbox.h"
#include "ring/core/request.h"

namespace dyno {

// What the coordinator has to do with an operation after one of its parts has handled an event.
enum class [[nodiscard]] NextStep : uint8_t{
    kWait,
    kRoute,         // Choose its node: for the first time, or since this one has given way.
    kTryElsewhere,  // Choose another, since those so far have not run it.
    kRun,           // Here, now.
    kFinish,        // Answer as Operation::conclude() was told.
};

// Who gets the answer.
struct Requester {
  bool is_client = true;  // Otherwise the request came on `link`.
  LinkId link = 0;
  uint64_t id = 0;

  auto operator<=>(const Requester&) const = default;
};

// Of a read or a write that was sent to other nodes (forwarder.h).
struct ForwardState {
  void reset();
  // See write_retries.h.
  void doubt(Now now, uint64_t term) {
    maybe_applied = true;
    doubted_term = term;
    doubted_us = now.mono_us;
  }
  [[nodiscard]] bool is_in_doubt() const { return doubted_term != 0; }

  std::vector<NodeIndex> tried;
  std::vector<NodeIndex> pending;  // Those of them that may still reply.
  bool maybe_applied = false;
  NodeIndex writer = kNoNode;  // The node that ran it, or may have.
  uint64_t doubted_term = 0;
  int64_t doubted_us = 0;
  std::vector<NodeIndex> abandoned = {};  // They may still reply, but are not waited for.
};

// Of a pull, which asks another node for versions and states (key_comparer.h).
struct CompareState {
  // A key that the node has postponed: this one reaches `place` once it has received `stamp`.
  // 0: it cannot wait for that.
  struct Postponed {
    size_t index = 0;
    HistoryPlace place;
    Stamp stamp = 0;
  };

  void reset();
  // True once, when whole states have turned out to be needed.
  [[nodiscard]] bool begins_to_ask_all() {
    return needs_all && !std::exchange(has_asked_all, true);
  }

  // Indexes of the keys to ask for again: the node could not yet say what differs, or it told how a
  // value has changed that is not the one here.
  std::vector<size_t> later;
  std::vector<Postponed> postponed;  // The first such answer for each key.
  int64_t again_us = kNever;         // When to ask for those in `later`.
  uint32_t losses = 0;               // KeyStore::losses() when it asked.
  bool is_postponed = false;         // An answer was.
  bool needs_all = false;            // Whole states, since the value here is no base for changes.
  bool has_asked_all = false;        // For those: earlier answers no longer count.
};

struct WriteQueue;

struct WriteState {
  // The room that it takes in a window (write_throttle.h).
  struct Room {
    WriteQueue* queue = nullptr;
    size_t bytes = 0;
    int64_t deadline_us = 0;
    bool was_late = false;
  };
  // A node that has yet to say that it has the write (ack_tracker.h).
  struct Owed {
    NodeIndex node = kNoNode;
    uint64_t first = 0;  // The frames in its stream, where they follow each other.
    uint64_t last = 0;
    bool has_to_pull = false;
    bool has_failed = false;
  };

  void reset();

  Room room;
  std::vector<Owed> owed;
  bool has_lock_order = false;
};

// See key_fetcher.h.
struct PullState {
  NodeIndex source = kNoNode;
  uint64_t reader = 0;         // The read that waits for it.
  int64_t rested_us = kNever;  // When Phase::kResting ends.
  bool is_awaited = true;      // Its result is waited for.
  bool is_for_write = false;   // By a write, so that it waits for the disk.
  bool catches_up = false;     // It is this node's own wish.
  bool lacks_more = false;     // Another pull must follow: more has come, or this one failed.
  uint8_t failures = 0;        // Successive ones, of this pull and those before it.
};

class OperationHead {
 public:
  enum class Kind : uint8_t {
    kRead,
    kWrite,
    kPull,
  };
  enum class Phase : uint8_t {
    kNew,
    kQueued,  // For room in a WriteWindow.
    kForwarded,
    kFetching,  // Its keys, from other data centers.
    kRunning,
    kCommitting,  // Until the outcome of its commit wait is known.
    kAcking,
    kPulling,
    kResting,  // The key is not pulled again meanwhile.
    kParked,   // Until its keys have a runner, or have been handed over.
  };

  [[nodiscard]] static bool may_enter(Kind kind, Phase from, Phase to);

  [[nodiscard]] Kind kind() const { return kind_; }
  [[nodiscard]] Phase phase() const { return phase_; }
  [[nodiscard]] std::string_view phase_name() const;
  // Each of these checks that the operation may do so.
  void begin(uint64_t number, Request&& what, Requester from);
  void enter(Phase phase);
  void become_pull();

  uint64_t id = 0;
  Request request;
  Requester requester;
  size_t bytes = 0;      // Its share of OperationTable::bytes().
  int64_t asked_us = 0;  // When it was queued or forwarded, or a pull began.
  int64_t hedge_us = kNever;
  uint32_t switched = 0;          // RingDocument::switched when it began.
  std::optional<uint32_t> epoch;  // In which it has begun to run here.
  bool is_withdrawn = false;
  bool is_blocked = false;  // It runs, and waits for an element.
  bool was_served = false;  // It has got one that way.
  Outcome outcome = Outcome::kDone;
  std::string reply;
  LogPosition logged = 0;  // kDone is answered only when the log has reached it.
  Quiet quiet;

 private:
  Kind kind_ = Kind::kRead;
  Phase phase_ = Phase::kNew;
};

struct Operation : OperationHead {
  void reset();

  // Sets the answer, which is `reply` unless another is given. A write that is refused has an
  // unknown outcome if another node may have run it.
  NextStep conclude(Outcome result);
  NextStep conclude(Outcome result, std::string answer);
  NextStep conclude_unknown();
  NextStep conclude_withdrawn();

  std::vector<Token> tokens;        // Of its keys, in their order.
  std::vector<SharedFrame> frames;  // Those that it has written, and has yet to send.
  CommitWait commit_wait;           // Has leader states if it runs at a leader.
  SharedReadLease lease;            // If it runs at a follower.
  size_t fetches = 0;               // The pulls that it waits for.
  bool has_fetched = false;
  ForwardState forward;
  CompareState compare;
  WriteState write;
  PullState pull;
};

}  // namespace dyno
