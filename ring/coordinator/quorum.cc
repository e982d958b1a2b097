// SPDX-License-Identifier: Apache-2.0
#include "ring/coordinator/quorum.h"

#include "protocol/contains.h"
#include "ring/core/planted_fault.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

namespace dyno {
namespace {

// The error of any request at a safe level that misses its quorum, as Dynomite words it.
constexpr std::string_view kSafeRefusal = "ERR Dynomite: Failed to achieve Quorum";

Topology for_quorums(Topology topology) {
  if (!is_planted(PlantedFault::kNoJointQuorum) || topology.phase() != ChangePhase::kJoint)
    return topology;
  auto copying = std::make_shared<RingDocument>(topology.document());
  copying->phase = ChangePhase::kCopy;
  return Topology(std::move(copying));
}

}  // namespace

Quorum::Quorum(const Topology& topology, Level level, uint16_t dc_index)
    : topology_(&topology), needs_one_(needs_one_replica(level)) {
  const bool counts_all = level == Level::kDcEachSafeQuorum;
  first_dc_ = counts_all ? 0 : dc_index;
  end_dc_ = static_cast<uint16_t>(counts_all ? topology.dcs().size() : dc_index + 1U);
}

size_t Quorum::needed_of(std::span<const RackNumber> racks) const {
  return racks.empty() ? 0 : needs_one_ ? 1 : racks.size() / 2 + 1;
}

size_t Quorum::done_of(std::span<const RackNumber> racks) const {
  return static_cast<size_t>(
      std::ranges::count_if(racks, [this](RackNumber rack) { return done_.contains(rack); }));
}

bool Quorum::counts(RackNumber rack) const {
  if (!topology_->has_rack(rack)) return false;
  const uint16_t dc = topology_->rack(rack).dc_index;
  return dc >= first_dc_ && dc < end_dc_ &&
         (!topology_->rack(rack).nodes.empty() || contains(topology_->dcs()[dc].joint_racks, rack));
}

bool Quorum::reached() const {
  for (uint16_t dc = first_dc_; dc < end_dc_; ++dc) {
    if (lacking_in(dc) > 0) return false;
  }
  return true;
}

bool Quorum::possible() const {
  const auto has_enough = [this](const std::vector<RackNumber>& racks) {
    const auto failed = std::ranges::count_if(
        racks, [this](RackNumber rack) { return failed_.contains(rack) && !done_.contains(rack); });
    return racks.size() - static_cast<size_t>(failed) >= needed_of(racks);
  };
  for (uint16_t dc = first_dc_; dc < end_dc_; ++dc) {
    const Topology::DataCenter& center = topology_->dcs()[dc];
    if (!has_enough(center.racks) || !has_enough(center.joint_racks)) return false;
  }
  return true;
}

size_t Quorum::done_in(uint16_t dc_index) const {
  return done_of(topology_->dcs()[dc_index].racks);
}

size_t Quorum::lacking_in(uint16_t dc_index) const {
  if (dc_index < first_dc_ || dc_index >= end_dc_) return 0;
  const auto lacking_of = [this](const std::vector<RackNumber>& racks) {
    return needed_of(racks) - std::min(needed_of(racks), done_of(racks));
  };
  const Topology::DataCenter& center = topology_->dcs()[dc_index];
  return std::max(lacking_of(center.racks), lacking_of(center.joint_racks));
}

std::string Quorum::describe() const {
  size_t done = 0;
  size_t needed = 0;
  for (uint16_t dc = first_dc_; dc < end_dc_; ++dc) {
    const Topology::DataCenter& center = topology_->dcs()[dc];
    const size_t here = std::max(needed_of(center.racks), needed_of(center.joint_racks));
    done += here - lacking_in(dc);
    needed += here;
  }
  return std::to_string(done) + " of " + std::to_string(needed);
}

std::string Quorum::refusal_of_read(Level level) const {
  if (is_safe(level)) return std::string(kSafeRefusal);
  return "CLUSTERDOWN quorum unavailable, " + describe() + " answered";
}

std::string Quorum::doubt_of_write(Level level) const {
  if (is_safe(level)) return std::string(kSafeRefusal);
  return "UNKNOWN write applied on " + describe() + " required replicas; outcome unknown";
}

QuorumRules::QuorumRules(Topology of_epoch, uint16_t dc_index)
    : topology(for_quorums(std::move(of_epoch))) {
  const bool is_joint = topology.phase() == ChangePhase::kJoint;
  const auto voting = is_joint ? topology.holding_racks().size() : topology.racks().size();
  const auto is_near = [&](RackNumber rack) { return topology.rack(rack).dc_index == dc_index; };
  has_replicas = voting > 1;
  has_near_replicas = is_joint ? std::ranges::count_if(topology.holding_racks(), is_near) > 1
                               : topology.dcs()[dc_index].racks.size() > 1;
  for (uint8_t level = 0; level < kLevelCount; ++level) {
    by_level.emplace_back(topology, static_cast<Level>(level), dc_index);
  }
}

}  // namespace dyno
