// SPDX-License-Identifier: Apache-2.0
//
// Which rack runs a data center's quorum writes of a slot while the usual origin lacks a lease
// (leases.h). One per node, shared by its lanes.
//
// A node without leases asks the other racks what they know before it writes (quorum_runner.h). Two
// nodes that do so at the same time would not learn of each other's write. So whoever answers also
// reserves the slot for the asker's rack, and tells everyone else to ask again. Any two quorums
// share a rack, so only one of the nodes is answered by enough of them (Maekawa 1985: "A sqrt(N)
// algorithm for mutual exclusion").
//
//   lasting     As long as the asker wishes: at first kFirstUs. It runs its write within half of
//               that time since it asked, so that its write arrives before others may ask. If
//               the answers take longer, it asks anew, for longer. After a slow write, the next
//               ones of that slot ask for longer at once
//   own writes  A node reserves its own slots in the same way. That ends as soon as the write has
//               run, since from then on the node tells others of it
//   release     Once enough racks have a write, whoever asks next learns of it. So its node tells
//               the others that they need not keep the slot, unless they have granted it to a
//               write that asked later, or an earlier one has not ended
//   age         An older write of another rack takes over what this node has reserved for itself
//               and not yet begun to run (wound-wait: Rosenkrantz, Stearns, Lewis 1978). All nodes
//               agree on the ages, so writes never wait for each other in a circle
//   claims      A write that is refused *claims* all its slots, for as long as it wanted them.
//               Younger writes of other racks may neither get nor renew them, so a busy rack does
//               not keep a slot for ever
//   refusal     A write that can have no quorum without the racks that have refused it asks all
//               anew, and releases what it had. So it lets go of what older writes have claimed
//
// Reservations and leases end by time, and a write may be held up for longer. Another rack, its
// *rival*, then writes without knowing of it. That cannot be prevented, but one of the two can be
// left unacknowledged, as in Paxos (Lamport 1998). Some node has both answered the rival and
// acknowledged the write, in this order. So every node remembers what it has granted, and says with
// an acknowledgement when another rack last had the slot. The acknowledgement does not count if
// that was after the write had asked, and after that node had granted it the slot.
//
// A rack is enough to name a node, since every key has one owner in each rack.
#pragma once

#include <atomic>
#include <cstdint>
#include <limits>
#include <mutex>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "protocol/peer_message.h"
#include "ring/core/machine.h"
#include "ring/core/topology.h"

namespace dyno {

// Any thread may call any method.
class Reservations {
 public:
  static constexpr int64_t kFirstUs = 100 * kMicrosPerMs;
  static constexpr int64_t kLongestUs = 3200 * kMicrosPerMs;
  // Rivals are reported for this long. A write that takes longer is not acknowledged.
  static constexpr int64_t kReportedUs = 60'000 * kMicrosPerMs;

  // A reservation that this node has made.
  struct Grant {
    int64_t turn = 0;  // Larger for every later grant; 0: there was none.
    int64_t end_us = std::numeric_limits<int64_t>::min();  // At the latest.
  };

  // A write that asks. Of two, the lesser goes first.
  struct Asker {
    int64_t since_ms = 0;  // When it first asked, by the hybrid clock of its node.
    RackNumber rack = 0;

    auto operator<=>(const Asker&) const = default;
  };

  explicit Reservations(RackNumber own) : own_(own) {}

  // For how long to ask next, when the answers took more than half of `for_us`.
  [[nodiscard]] static int64_t longer_us(int64_t for_us, int64_t took_us);

  // Reserves the slots of these keys for a rack of this data center, which may be this node's own.
  // Returns the turn; 0: at least one is reserved or claimed for another rack. `asked_us`: by the
  // clock of the one who asks.
  [[nodiscard]] int64_t reserve(Now now, std::span<const Token> tokens, Asker asker, int64_t for_us,
                                int64_t asked_us = 0);
  // The write runs elsewhere, or not at all.
  void unclaim(std::span<const Token> tokens, Asker asker);
  // The writes of that rack on the slot that asked until then have ended.
  void release(Now now, SlotIndex slot, RackNumber rack, int64_t asked_us);

  // False: rival() has nothing to report. Takes no lock.
  [[nodiscard]] bool may_have_rivals(Now now) const {
    return last_end_us_.load() > now.mono_us - kReportedUs;
  }
  // The last turn and the last end of all grants of these slots to other racks than this one.
  [[nodiscard]] Grant rival(std::span<const Token> tokens, RackNumber rack);

  // For how long a write of this node should ask first.
  [[nodiscard]] int64_t first_us(Now now, std::span<const Token> tokens);
  // A write of this node has needed its reservation for this long.
  void needed(Now now, std::span<const Token> tokens, int64_t took_us);
  // A write of this node asks others to reserve its slots. Returns when: later than any before it.
  // ended() must follow.
  [[nodiscard]] int64_t ask(Now now, std::span<const Token> tokens);
  // The write that asked then needs its slots no longer. Returns what others may release now.
  std::vector<Unreserve> ended(std::span<const Token> tokens, int64_t asked_us);

  // Another rack has taken over what this node had reserved here.
  [[nodiscard]] bool is_lost(std::span<const Token> tokens);
  // This node has been answered by a quorum, and is about to run its write. `until_us`: when the
  // first of the others' reservations may end. False: another rack has taken over since `turn`;
  // otherwise, ran() must follow.
  [[nodiscard]] bool run(std::span<const Token> tokens, int64_t turn, int64_t until_us);
  void ran(std::span<const Token> tokens);

 private:
  struct Claim {
    [[nodiscard]] bool is_before(Now now, Asker other) const {
      return now.mono_us < until_us && asker < other;
    }
    void end_for(Asker ended) {
      if (asker == ended) until_us = 0;
    }

    Asker asker;
    int64_t until_us = 0;
    int64_t asked_us = 0;
  };
  struct Slot {
    int64_t until_us = 0;
    int64_t asked_us = 0;       // When the holder asked last, by its clock.
    int64_t slow_us = 0;        // What first_us() says,
    int64_t slow_until_us = 0;  // and until when.
    Grant grant;                // The last one, to the holder.
    Grant before;               // Covers the earlier ones, up to the last to another rack.
    Asker holder;               // The oldest since the slot was last free.
    Claim claim;                // Of the oldest that was refused.
    uint32_t running = 0;       // Writes of this node.
  };

  [[nodiscard]] bool is_free_for(Now now, const Slot& slot, Asker asker) const;
  void grant(Now now, Slot& slot, Asker asker, int64_t until_us, int64_t asked_us);

  const RackNumber own_;
  std::mutex mutex_;
  std::vector<Slot> slots_;    // Guarded by mutex_. Empty until something is reserved.
  int64_t last_asked_us_ = 0;  // Guarded by mutex_.
  int64_t turn_ = 0;           // Guarded by mutex_.
  // Guarded by mutex_. Slot and time of this node's writes between ask() and ended().
  std::set<std::pair<SlotIndex, int64_t>> asking_;
  std::atomic<int64_t> last_end_us_{Grant{}.end_us};
};

}  // namespace dyno
