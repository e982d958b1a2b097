// SPDX-License-Identifier: Apache-2.0
//
// What each consistency level means, for the clients of one data center in one epoch. Everything
// else asks for a LevelRule.
//
//   level                  runs at              waits for
//   DC_ONE                 the nearest owner    nobody
//   DC_PRIMARY             the primary          nobody
//   DC_QUORUM              the leader           a majority; DC_SAFE_QUORUM is the same
//   DC_EACH_SAFE_QUORUM    the leader           also a majority of each other data center, and its
//                                               leader. A read first gets what those leaders have
//
// With one rack, the only owner is primary and leader, and needs no log.
//
// The default is DC_QUORUM. But two racks cannot outvote a silent node, so there it is the primary,
// whose writes wait for the other rack while that is up.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "ring/core/request.h"
#include "ring/core/topology.h"

namespace dyno {

struct LevelRule {
  enum class Place : uint8_t {
    kNearest,
    kPrimary,  // See ring/membership/primacy.h.
    kLeader,   // See ring/consensus/consensus.h.
  };

  // All clients of the data center have a key's requests run at the same one of its replicas.
  [[nodiscard]] bool has_one_runner() const { return place != Place::kNearest; }
  [[nodiscard]] bool has_leader() const { return place == Place::kLeader; }
  // Writes wait for other racks.
  [[nodiscard]] bool is_quorum() const { return has_leader() || awaits_streams(/*write=*/true); }
  // The request waits for more than a log, and so cannot run inline.
  [[nodiscard]] bool awaits_streams(bool write) const {
    return awaits_other_dcs || (write && awaits_other_rack);
  }

  Place place = Place::kNearest;
  bool awaits_other_rack = false;
  bool awaits_other_dcs = false;
};

class LevelRules {
 public:
  LevelRules() = default;
  LevelRules(const Topology& topology, uint16_t dc, bool may_leave_dc);

  [[nodiscard]] const LevelRule& of(Level level) const {
    return rules_[static_cast<size_t>(level)];
  }
  // The level under which a request goes on.
  [[nodiscard]] Level in_force(Level level) const {
    if (level == Level::kDcPair && !of(level).awaits_other_rack) return Level::kDcQuorum;
    return level == Level::kDcPrimary && !of(level).has_one_runner() ? Level::kDcOne : level;
  }
  [[nodiscard]] Level by_default() const { return in_force(Level::kDcPair); }

 private:
  std::array<LevelRule, static_cast<size_t>(Level::kDcPair) + 1> rules_;
};

// The errors of requests that find too few replicas, in RESP. Those of the safe levels are
// Dynomite's.
[[nodiscard]] std::string refusal_without_quorum(Level level, bool write, size_t up, size_t needed);
inline constexpr std::string_view kSafeQuorumError = "-ERR Dynomite: Failed to achieve Quorum\r\n";

}  // namespace dyno
