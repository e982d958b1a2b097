// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/level_rules.h"

namespace dyno {

LevelRules::LevelRules(const Topology& topology, uint16_t dc, bool may_leave_dc) {
  using enum LevelRule::Place;
  const auto rule = [this](Level level) -> LevelRule& {
    return rules_[static_cast<size_t>(level)];
  };
  const size_t racks = topology.dcs()[dc].racks.size();
  const LevelRule quorum{racks > 1 ? kLeader : kNearest};
  rule(Level::kDcPrimary).place = racks > 1 || may_leave_dc ? kPrimary : kNearest;
  rule(Level::kDcQuorum) = rule(Level::kDcSafeQuorum) = rule(Level::kDcEachSafeQuorum) = quorum;
  rule(Level::kDcEachSafeQuorum).awaits_other_dcs = topology.racks().size() > racks;
  rule(Level::kDcPair) = racks == 2 ? LevelRule{kPrimary, /*awaits_other_rack=*/true} : quorum;
}

std::string refusal_without_quorum(Level level, bool write, size_t up, size_t needed) {
  if (write) return "-NOREPLICAS Not enough good replicas to write.\r\n";
  if (level == Level::kDcSafeQuorum || level == Level::kDcEachSafeQuorum) {
    return std::string(kSafeQuorumError);
  }
  return "-CLUSTERDOWN quorum unavailable, " + std::to_string(up) + " of " +
         std::to_string(needed) + " answered\r\n";
}

}  // namespace dyno
