// SPDX-License-Identifier: Apache-2.0
//
// A request, or a pull of keys, from its beginning to its answer: a head that all kinds have, and a
// state for each thing that it may do. The states lie side by side, since a request that was
// forwarded may come to run here, and since a spare operation keeps their buffers (pool.h).
//
//   read           new > (parked | forwarded)* > comparing > running > holding
//   write          new > (parked | queued | forwarded)* > (waiting | comparing)* > running > acking
//   confirmation   acking > comparing > holding
//   pull           new > pulling > resting
//
// Phases that the level does not need are left out, and any phase may be the last. A read whose
// keys have changed compares and runs a second time. A write that has not run may be routed anew.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/peer_message.h"
#include "ring/coordinator/basis.h"
#include "ring/coordinator/rack_tally.h"
#include "ring/coordinator/reservations.h"
#include "ring/core/frame.h"
#include "ring/core/log_disk.h"
#include "ring/core/machine.h"
#include "ring/core/outbox.h"
#include "ring/core/request.h"
#include "ring/core/store.h"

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

  std::vector<NodeIndex> tried;
  std::vector<NodeIndex> pending;  // Those of them that may still reply.
  bool maybe_applied = false;
  NodeIndex writer = kNoNode;  // The node that ran it, or may have.
};

// Of an operation that asks other nodes for versions and states (read_repair.h).
struct CompareState {
  // In `later`: no key is to be pulled from the node.
  static constexpr size_t kNoKey = SIZE_MAX;
  // Indexes of keys, and the versions that another rack had too, so that it sent no state.
  using EqualKeys = std::vector<std::pair<size_t, Version>>;
  // A key that a node has postponed: this one reaches `place` once it has received `stamp`.
  // 0: it cannot wait for that.
  struct Postponed {
    NodeIndex node = kNoNode;
    size_t index = 0;
    HistoryPlace place;
    Stamp stamp = 0;
  };

  void reset();
  // Forgets the answers so far. `store_losses`: Store::losses().
  void begin_round(uint32_t store_losses);
  [[nodiscard]] bool has_to_ask_again(NodeIndex node) const;
  // True once, when whole states have turned out to be needed.
  [[nodiscard]] bool begins_to_ask_all() {
    return needs_all && !std::exchange(has_asked_all, true);
  }
  [[nodiscard]] std::vector<Postponed>::iterator find_postponed(NodeIndex node, size_t index);

  // Nodes to ask again, and for which key: they could not yet say what differs, or they told how
  // a value has changed that is not the one here. Or they have not reserved its slot (kNoKey).
  std::vector<std::pair<NodeIndex, size_t>> later;
  std::vector<Postponed> postponed;  // The first such answer for each key.
  EqualKeys equal;
  // By node: the versions that it reported for its keys, to tell which racks hold what is shown.
  std::map<NodeIndex, std::vector<Version>> reported = {};
  int64_t again_us = kNever;   // When to ask the nodes in `later` again.
  uint32_t losses = 0;         // Store::losses() when it asked.
  bool asks_whole = false;     // For states, even if versions are equal.
  bool is_postponed = false;   // An answer was: later questions cover tombstones.
  bool needs_all = false;      // Whole states, since the value here is no base for changes.
  bool has_asked_all = false;  // For those: earlier answers no longer count.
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
  // Its right to run without being the settled origin (write_arbiter.h).
  struct Permit {
    std::vector<NodeIndex> stands_in;                  // For these nodes.
    std::vector<std::pair<NodeIndex, int64_t>> turns;  // Of the reservations that it runs by.
    int64_t free_us = kNever;                          // When Phase::kWaiting ends.
    int64_t reserves_us = Reservations::kFirstUs;
    Reservations::Asker rank = {};  // Set when it first wants reservations,
    int64_t ranked_us = 0;          // which is at this time.
    bool claims = false;            // This node has refused it its slots, so it has claims here.
    bool has_asked = false;         // Others may keep its slots for its question of `asked_us`.
    bool has_reserved = false;      // It runs by a reservation.
    bool was_refused = false;       // Since it asked: time has passed without it being slow.
  };
  // Its frames on their way (ack_tracker.h).
  struct Acks {
    // The frames in the stream to a node, where they follow each other.
    struct Sent {
      NodeIndex node = kNoNode;
      uint64_t first = 0;
      uint64_t last = 0;
    };
    // A rack that got a later write of another rack before a safe write. If the writer's own answer
    // shows that it had the safe write by then, that must not be repeated over the later one.
    struct Outrun {
      RackNumber rack = 0;
      RackNumber writer = 0;
    };

    std::vector<Sent> sent;
    std::vector<Outrun> outrun;
    bool is_restamped = false;
  };

  void reset();

  Room room;
  Permit permit;
  Acks acks;
  Basis basis;             // See dependency_tracker.h.
  bool has_rival = false;  // A rack does not count because of one (reservations.h).
};

// Of a write that has left keys as they were (quorum_runner.h).
struct ConfirmState {
  void reset();

  std::vector<size_t> doubted;  // Indexes of the keys that must be confirmed.
  std::vector<Version> shown;   // While they are: their versions after the write,
  std::vector<Stamp> latest;    // and their latest changes, as long as it asks only for those.
};

// See key_fetcher.h.
struct PullState {
  NodeIndex source = kNoNode;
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
    kConfirmation,  // It has run as a write, and goes on as a read that does not run.
    kPull,
  };
  enum class Phase : uint8_t {
    kNew,
    kQueued,  // For room in a WriteWindow.
    kForwarded,
    kWaiting,  // For the end of another node's lease, or for a reservation.
    kComparing,
    kRunning,
    kHolding,  // Until enough racks hold what it shows.
    kAcking,
    kPulling,
    kResting,  // The key is not pulled again meanwhile.
    kParked,   // Until its keys have a primary, or have been handed over.
  };

  [[nodiscard]] static bool may_enter(Kind kind, Phase from, Phase to);

  [[nodiscard]] Kind kind() const { return kind_; }
  [[nodiscard]] Phase phase() const { return phase_; }
  [[nodiscard]] std::string_view phase_name() const;
  // Each of these checks that the operation may do so.
  void begin(uint64_t number, Request&& what, Requester from);
  void enter(Phase phase);
  void become_pull();
  void become_confirmation();

  uint64_t id = 0;
  Request request;
  Requester requester;
  size_t bytes = 0;      // Its share of OperationTable::bytes().
  int64_t asked_us = 0;  // When it was queued or forwarded, or racks or leases were asked.
  int64_t hedge_us = kNever;
  uint32_t switched = 0;  // RingDocument::switched when it began.
  bool is_withdrawn = false;
  bool is_blocked = false;  // It runs, and waits for an element.
  Outcome outcome = Outcome::kDone;
  std::string reply;
  LogPosition logged = 0;  // kDone is answered only when the log has reached it.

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

  // Both by the epoch in which it began to run here: whether it involves other racks, and the
  // indexes of the keys that the node is asked about.
  [[nodiscard]] bool is_quorum(const ReplicaSelector& replicas) const {
    return tally.rules(replicas).is_quorum(request.level);
  }
  [[nodiscard]] std::vector<size_t> keys_at(const ReplicaSelector& replicas, NodeIndex node) const;

  [[nodiscard]] bool is_confirming() const { return kind() == Kind::kConfirmation; }
  [[nodiscard]] bool is_preparing() const {
    return phase() == Phase::kWaiting || phase() == Phase::kComparing;
  }
  // Its tally is in use.
  [[nodiscard]] bool counts_racks() const {
    return phase() == Phase::kComparing || phase() == Phase::kHolding || phase() == Phase::kAcking;
  }
  // It asks other racks before it writes, and has them reserve its slots.
  [[nodiscard]] bool is_reserving() const {
    return phase() == Phase::kComparing && kind() == Kind::kWrite;
  }
  // Whether the versions of its keys cover tombstones.
  [[nodiscard]] bool compares_tombstones() const;
  [[nodiscard]] bool needs_basis() const {
    return (phase() == Phase::kAcking && !request.is_flush()) || !confirm.latest.empty();
  }

  std::vector<Token> tokens;        // Of its keys, in their order.
  std::vector<SharedFrame> frames;  // What it has written. A read may have removed expired keys.
  RackTally tally;
  ForwardState forward;
  CompareState compare;
  WriteState write;
  ConfirmState confirm;
  PullState pull;
};

}  // namespace dyno
