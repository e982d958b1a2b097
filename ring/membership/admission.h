// SPDX-License-Identifier: Apache-2.0
//
// Whether the ring accepts this process. Part of the steward.
//
// Peers refuse a process whose place another one has, or whose list of nodes contradicts theirs.
// While they do, it must not begin to serve. It gives up for good in three cases:
//
// 1. Another process has its place: a younger one, or an older one that does not end.
// 2. Its list of nodes is wrong. An operator who overlooks that the node stays kLoading would
//    restart the next one with the same list, until no node has the data. It goes on if the mistake
//    may well be that of the others: it has joined a ring, or no fewer nodes have its list than
//    contradict it.
// 3. Its data was flushed before it entered the ring, and that flush would remove data of a peer.
#pragma once

#include <cstdint>
#include <set>

#include "engine/replica/delta/stamp.h"
#include "ring/core/machine.h"
#include "ring/core/topology.h"

namespace dyno {

class Admission {
 public:
  // How long a process waits for another one to give up its place, before it gives up itself.
  static constexpr int64_t kRefusedUs = 10'000 * kMicrosPerMs;
  // How long a new process looks for nodes that accept its list, once others have refused it.
  static constexpr int64_t kOutvotedUs = 3000 * kMicrosPerMs;
  // How long a refusal counts: more than the pause between two attempts.
  static constexpr int64_t kSilenceUs = 5000 * kMicrosPerMs;

  // Of this node's own links of lane 0. link_down() REQUIRES: a link is up.
  void link_up(NodeIndex node);
  void link_down();
  // A peer that is up refuses this node, for any reason. `has_data`: because of its list of nodes,
  // and the peer serves.
  void turned_away(Now now, bool has_data);
  // Whether the peer serves with a list of nodes that contradicts this one's, as of the last dial.
  void set_contradicts(NodeIndex node, bool contradicts);
  // A peer says that another process has the place. `for_good`: that one is younger.
  void place_taken(bool for_good) { (for_good ? is_superseded_ : is_refused_) = true; }
  // The data has never been in a ring, and was last flushed then; 0: not so.
  void note_early_flush(Stamp stamp) { early_flush_ = stamp; }
  // A peer has data that has been in a ring since then.
  void met_data(int64_t in_ring_since_ms) {
    would_flush_others_ |= in_ring_since_ms < stamp_ms(early_flush_);
  }

  // Why the node must not begin to serve yet: see Bootstrap::postpone() and keep_out().
  struct Delay {
    bool is_postponed = false;
    bool is_kept_out = false;
  };
  // Called with each heartbeat. `is_in_ring`: this node serves, or a serving node accepts it.
  [[nodiscard]] Delay look(Now now, bool is_in_ring);

  // Another process has the place, for good or for the time being.
  [[nodiscard]] bool is_displaced() const { return is_superseded_ || refused_since_us_ != kNever; }
  // The three cases. Once true, they stay so.
  [[nodiscard]] bool is_superseded() const { return is_superseded_; }
  [[nodiscard]] bool has_wrong_list() const { return has_wrong_list_; }
  [[nodiscard]] bool would_flush_others() const { return would_flush_others_; }

 private:
  void look_at_place(Now now);
  void look_at_list(Now now);

  int links_ = 0;
  // When a peer last refused this node, and when one that has data did.
  int64_t turned_away_us_ = kNever;
  int64_t kept_out_us_ = kNever;

  bool is_refused_ = false;            // Since the last look.
  int64_t refused_since_us_ = kNever;  // Without any peer saying otherwise.
  int64_t refused_last_us_ = 0;
  bool is_superseded_ = false;

  std::set<NodeIndex> contradicting_;
  int64_t outvoted_since_us_ = kNever;
  bool has_joined_ = false;
  bool has_wrong_list_ = false;

  Stamp early_flush_ = 0;
  bool would_flush_others_ = false;
};

}  // namespace dyno
