// SPDX-License-Identifier: Apache-2.0
//
// The load and the faults that a world (world.h) runs under, and how each scene sets them. The
// order of draws is part of what a seed means, and tests name seeds.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "tests/simulator/random.h"

namespace dyno::simulator {

inline constexpr int64_t kMs = 1000;  // Virtual time is in microseconds.
inline constexpr int64_t kSecond = 1000 * kMs;

// What replies and acks wait for.
enum class Awaited : uint8_t {
  kNothing,  // There is no disk, or storage.await_write is off.
  kWrite,    // The operating system has the write, as by default.
  kSync,     // storage.fsync is `always`.
};

// Drawn from the seed. A class of faults with chance 0 is off.
struct Conditions {
  int64_t delay_us_min = 0;
  int64_t delay_us_spread = 0;
  int64_t wan_delay_us = 0;
  int64_t reset_per_million = 0;  // Sends that break their link.
  int64_t partition_percent = 0;  // Share of the faults; so are the next four.
  int64_t pause_percent = 0;
  int64_t crash_percent = 0;
  int64_t clock_percent = 0;
  int64_t clog_percent = 0;
  bool unsafe_crashes = false;  // Nodes lose their data even if a quorum cannot survive that.
  int64_t fault_every_us = 0;   // 0: none.
  int64_t op_every_us = 0;
  int64_t load_us = 0;
  int64_t burst_us = 0;      // Clients work in the first third of each such period; 0: always.
  size_t piece_bytes = 0;    // The size of the pieces in which states are pulled.
  size_t history_bytes = 0;  // For histories of all compared collections; 0: only of large ones.
  int lanes = 1;
  int keys = 0;
  size_t log_bytes_max = 0;
  int64_t patience_us = 100 * kMs;  // The shortest time that a client waits for its answer.
  int64_t wan_rate = 0;             // Bytes per second of each lane; 0: no limit.
  bool compresses = true;
  bool queues_writes = false;  // All count as large, and few fit into a window.
  bool has_disks = false;
  int64_t sync_every_us = 0;          // Between syncs of a disk; 0: with every write.
  bool syncs_known = false;           // Nodes publish only what is synced.
  bool awaits_syncs = false;          // Replies and acks do: storage.fsync is `always`.
  bool awaits_writes = false;         // Else they wait until the operating system has them.
  int64_t cold_percent = 0;           // Keys whose values leave memory, whenever some do.
  bool has_pages = false;             // Collections among them leave page by page.
  uint64_t refused_per_thousand = 0;  // Frames that a replica never applies.
  int64_t short_turns_percent = 0;    // Frames that must wait for the next turn.
  int64_t absence_us = 0;             // After which a node is given up; 0: never.
  bool is_crowded = false;            // With tombstones: so is a whole data center.
  int64_t wish_percent = 0;           // Faults in which an operator takes a node out of service.
  int64_t phase_fault_percent = 0;    // Phases of a change that begin with a fault.
  int64_t move_percent = 0;           // Restarted processes that get another address.
  size_t hint_disk_bytes = 0;         // Of each stream.
  bool fails_over = false;            // Requests may run in other data centers.
  bool pops_wait = false;             // Half of the keys are queues, and their pops block.
  bool uses_primaries = false;        // Half of the requests are at DC_PRIMARY.
  int64_t primary_rack = 0;           // The number of the preferred one; 0: none.
  bool runs_scripts = false;          // In the place of transactions.
  bool moves_members = false;         // Some keys are sets that are moved into each other.
  bool has_streams = false;           // Half of the keys are streams.
  bool starts_off_time = false;       // Some processes start with a clock that is far off.
  bool freezes_clocks = false;        // Wall clocks also stand still for a while.
  bool has_ragged_cuts = false;       // Majorities overlap, and links go and return one by one.
  int64_t long_cut_us = 0;            // The only partition lasts so long; 0: there may be many.
  int64_t flush_every_us = 0;         // A flush, or a write for one to remove; 0: none.
  int64_t hunt_rest_us = 0;           // The longest between two hunts (hunter.h); 0: none.
  int64_t hurry = 1;                  // Divides waits of seconds, so that more happens in a run.
  std::vector<int64_t> racks;         // Of each data center; empty: any.

  [[nodiscard]] Awaited awaited() const {
    if (!has_disks) return Awaited::kNothing;
    return awaits_syncs ? Awaited::kSync : awaits_writes ? Awaited::kWrite : Awaited::kNothing;
  }
  [[nodiscard]] std::string describe() const;
};

// See scenes.cc.
enum class Scene : uint8_t {
  kNone,
  kLostWithMemory,
  kLateAnswers,
  kOldDisk,
  kSlowRemovals,
  kCutOff,
  kRestarts,
  kUnevenRacks,
  kHeldUpLocks,
  kBlackout,
  kLateRelays,
  kSoleSurvivor,
  kBesideAbsent,
  kLeftOutDisks,
  kNewestDisk,
  kLostAcks,
  kDisturbedFills,
  kFirewalls,
  kAbsentTotals,
  kContention,
  kCrossedWrites,
  kRot,
  kStaleDonor,
  kHoles,
  kPartings,
  kOrphans,
  kHandovers,
  kTransfers,
  kLostCoordinators,
  kLockedHandovers,
  kChanges,
  kCalmChanges,
  kLaggards,
  kLeaders,
  kAtomic,
  kRouted,
};

struct SceneSetting {
  Scene scene;
  std::string_view name;  // For --scene.
  void (*set)(Conditions& c, Random& random);
  int percent = 0;    // Of the seeds that earlier ones have left; 0: see World::draw_scene().
  uint64_t salt = 0;  // Such that the scene takes no seed which a test names.
};
[[nodiscard]] std::span<const SceneSetting> scene_settings();
// REQUIRES: not kNone.
void set_scene(Scene scene, Conditions& c, Random& random);

}  // namespace dyno::simulator
