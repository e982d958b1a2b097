// SPDX-License-Identifier: Apache-2.0
//
// Counts which racks have done something for a request: pure arithmetic. A rack is done when all of
// its nodes that are involved are done; a data center, when a majority of its racks is. In the
// phase JOINT of a change, that must hold for the racks of both layouts.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "ring/core/request.h"
#include "ring/core/topology.h"

namespace dyno {

class Quorum {
 public:
  // What `level` requires, seen from data center `dc_index`. DC_ONE requires one of its racks.
  Quorum(const Topology& topology, Level level, uint16_t dc_index);
  Quorum() = default;

  // Whether the rack belongs to a data center that `level` involves.
  [[nodiscard]] bool counts(RackNumber rack) const;
  void done(RackNumber rack) { done_.insert(rack); }
  void failed(RackNumber rack) { failed_.insert(rack); }
  void undo(RackNumber rack) { done_.erase(rack); }
  // What the rack has done may be lost.
  void revoke(RackNumber rack) {
    done_.erase(rack);
    failed_.insert(rack);
  }
  [[nodiscard]] bool is_done(RackNumber rack) const { return done_.contains(rack); }
  [[nodiscard]] bool is_failed(RackNumber rack) const { return failed_.contains(rack); }

  [[nodiscard]] bool reached() const;
  // Enough racks are done, or may still become so.
  [[nodiscard]] bool possible() const;
  // How many racks of the data center are done.
  [[nodiscard]] size_t done_in(uint16_t dc_index) const;
  // How many more racks of the data center must be done.
  [[nodiscard]] size_t lacking_in(uint16_t dc_index) const;
  // "1 of 2", over all data centers that count.
  [[nodiscard]] std::string describe() const;
  // The errors, without their sign, when no more racks answer: of a read, and of a write that some
  // replica has applied.
  [[nodiscard]] std::string refusal_of_read(Level level) const;
  [[nodiscard]] std::string doubt_of_write(Level level) const;

 private:
  [[nodiscard]] size_t needed_of(std::span<const RackNumber> racks) const;
  [[nodiscard]] size_t done_of(std::span<const RackNumber> racks) const;

  const Topology* topology_ = nullptr;
  uint16_t first_dc_ = 0;  // Those that count,
  uint16_t end_dc_ = 0;    // up to but not including this one.
  bool needs_one_ = false;
  RackSet done_;
  RackSet failed_;
};

// What each level requires in one epoch.
struct QuorumRules {
  QuorumRules(Topology of_epoch, uint16_t dc_index);
  QuorumRules(const QuorumRules&) = delete;
  QuorumRules& operator=(const QuorumRules&) = delete;

  // Whether requests at this level involve other racks.
  [[nodiscard]] bool is_quorum(Level level) const {
    if (needs_one_replica(level)) return false;
    return level == Level::kDcEachSafeQuorum ? has_replicas : has_near_replicas;
  }
  // With nothing done yet.
  [[nodiscard]] const Quorum& quorum(Level level) const {
    return by_level[static_cast<size_t>(level)];
  }

  const Topology topology;
  bool has_replicas = false;
  bool has_near_replicas = false;
  std::vector<Quorum> by_level;
};

}  // namespace dyno
