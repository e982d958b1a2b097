// SPDX-License-Identifier: Apache-2.0
//
// Decides when this process may count as its rack's actor (stamp.h). Part of the steward.
//
// A counter keeps a total for each actor that has added to it. If every process were an actor of
// its own, counters would grow with every restart. So the processes of a node share one, and each
// continues the totals of its predecessors. That loses increments unless it has the last of these
// totals, and no predecessor adds to them any more. Hence a lease (Gray and Cheriton 1989), which
// is counted in the stamps of the peers' marks (frontier.h):
//
// 1. A lease covers writes up to kTermMs after the latest mark of any peer. A peer sends no marks
//    to a process once it knows of a successor.
// 2. It begins a term after all peers have sent marks to this process, when any other has ended,
//    and once all replicas have all writes up to then. A disk that returns with more of them is
//    stale within seconds, and they are dropped anyway. Peers that were given up count, too: a
//    predecessor may be cut off together with them.
// 3. A lease that has run out is not renewed, but begins anew; so does the wait for one when a peer
//    restarts. A new process of a peer does not know who had the place meanwhile.
// 4. The actor is named after the birth of the data (completeness.h), and after the node's
//    directory if it has one: a new one lacks the totals of disks that may yet return.
// 5. It never replaces one of its generations (Replica::actor_for()). A predecessor that has done
//    so unheard would win over all that was added to the old one since.
//
// Without the lease, a process counts as an actor of its own, which is always safe.
#pragma once

#include <algorithm>
#include <utility>

#include "engine/replica/delta/stamp.h"
#include "ring/core/planted_fault.h"

namespace dyno {

class ActorLease {
 public:
  static constexpr int64_t kTermMs = 2000;

  struct Facts {
    Stamp clock = 0;
    Stamp earliest_mark = 0;  // Of all peers; 0: one has sent none, or is given up.
    Stamp latest_mark = 0;
    Stamp known_by_all = 0;
    Stamp born = 0;
  };
  // Returns the last stamp that the lease covers; 0: there is none.
  [[nodiscard]] Stamp look(const Facts& facts) {
    constexpr Stamp kTerm = static_cast<Stamp>(kTermMs) << kStampMsShift;
    const Stamp now = std::max(facts.clock, facts.latest_mark);
    if (is_planted(PlantedFault::kLeasesAtOnce)) return now + kTerm;
    const bool is_reborn = std::exchange(born_, facts.born) != facts.born;
    if (is_reborn || (until_ != 0 && now > until_)) {
      until_ = begins_ = 0;
      wanted_since_ = now;
    }
    if (facts.earliest_mark <= wanted_since_) {
      begins_ = 0;
    } else if (begins_ == 0) {
      begins_ = HybridClock::furthest_ahead(now) + kTerm;
    }
    if (until_ != 0 || (begins_ != 0 && facts.known_by_all >= begins_)) {
      until_ = std::max(until_, facts.latest_mark + kTerm);
    }
    return until_;
  }
  void peer_restarted() { begins_ = 0; }
  // The node takes over keys, and with them the totals of another node of its rack.
  void begin_anew(Stamp clock) {
    until_ = begins_ = 0;
    wanted_since_ = clock;
  }

 private:
  Stamp born_ = 0;
  Stamp wanted_since_ = 0;  // Earlier marks do not count.
  Stamp begins_ = 0;        // 0: not known yet.
  Stamp until_ = 0;
};

}  // namespace dyno
