// SPDX-License-Identifier: Apache-2.0
//
// How much may be pulled from one peer: no more at once than the rate allows in a second, or than
// the link has shown to carry (pull_window.h). It outlives the pulls, and follows the topology and
// the options as they change.
#pragma once

#include <cstddef>
#include <cstdint>

#include "ring/core/topology.h"
#include "ring/repair/pull/anti_entropy_options.h"
#include "ring/repair/pull/pull_window.h"

namespace dyno {

class PullBudget {
 public:
  static constexpr size_t kListedKeys =
      65'536;  // In the lists of one step, which block both nodes.

  PullBudget(const Topology& topology, NodeIndex self, NodeIndex peer,
             const AntiEntropyOptions& options)
      : topology_(topology), self_(self), peer_(peer), options_(options) {}

  void link_up() { window_ = PullWindow(/*is_far=*/!topology_.same_dc(peer_, self_)); }
  void set_round_trip(int64_t round_trip_us) { round_trip_us_ = round_trip_us; }
  // All answers to what was asked at once have come.
  void note_step(size_t answered_bytes, int64_t took_us) {
    window_.note_step(round_trip_us_, answered_bytes, took_us);
  }
  void note_late() { window_.note_late(); }

  [[nodiscard]] int64_t round_trip_us() const { return round_trip_us_; }
  [[nodiscard]] int64_t bytes_per_second() const;
  // The node copies ranges that it gains, at a limited rate.
  [[nodiscard]] bool is_paced() const;
  // Of all states, and of all lists, that are asked for at once.
  [[nodiscard]] size_t flight_bytes() const;
  [[nodiscard]] size_t listed_bytes() const;

 private:
  const Topology& topology_;
  const NodeIndex self_;
  const NodeIndex peer_;
  const AntiEntropyOptions& options_;
  PullWindow window_;
  int64_t round_trip_us_ = 0;
};

}  // namespace dyno
