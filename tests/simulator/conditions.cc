// SPDX-License-Identifier: Apache-2.0
#include "tests/simulator/conditions.h"

#include <algorithm>

namespace dyno::simulator {
namespace {

void set_lost(Conditions& c, Random& random) {
  c.lanes = 1;
  c.burst_us = 0;
  c.hurry = 10;
  // So many that lost data is not written or read again at once.
  c.keys = static_cast<int>(random.between(40, 120));
}

void set_removals(Conditions& c, Random&) {
  c.lanes = 3;
  c.burst_us = 0;
  c.hurry = 10;
  c.op_every_us = 20 * kMs;
}

void set_cut(Conditions& c, Random& random) {
  c.hurry = 10;
  c.keys = static_cast<int>(random.between(10, 40));
  c.absence_us = 1000 * kMs;
  c.sync_every_us = 100 * kMs;
}

void set_absent(Conditions& c, Random& random) {
  c.racks = {5};  // Two may be away, and the rest still give them up.
  c.lanes = 1;
  c.hurry = 10;
  c.op_every_us = 5 * kMs;
  c.keys = static_cast<int>(random.between(10, 40));
  c.has_disks = c.syncs_known = random.percent(50);
  c.sync_every_us = 100 * kMs;
  c.absence_us = random.between(1000, 2500) * kMs;
}

void set_locks(Conditions& c, Random&) {
  c.hurry = 10;
  c.burst_us = 0;
  c.op_every_us = 5 * kMs;
  c.keys = 1;
}

void set_leaders(Conditions& c, Random& random) {
  c.racks = {random.percent(80) ? 3 : 5};
  c.hurry = 10;
  c.burst_us = 0;
  c.op_every_us = random.between(2, 8) * kMs;
  c.keys = static_cast<int>(random.between(1, 10));
  c.has_disks = c.syncs_known = random.percent(50);
  c.awaits_syncs = c.has_disks && random.percent(70);
  c.sync_every_us = random.between(0, 30) * kMs;
  c.has_streams = random.percent(30);
  c.pops_wait = random.percent(30);
  if (random.percent(20)) c.absence_us = random.between(1000, 2000) * kMs;
}

void set_atomic(Conditions& c, Random& random) {
  set_leaders(c, random);
  c.racks = {random.percent(90) ? 3 : 5};
  if (random.percent(20)) c.racks.push_back(1);
  c.op_every_us = 100 * kMs;
  c.lanes = static_cast<int>(random.between(1, 2));
  c.wan_rate = 0;
  c.has_streams = c.pops_wait = false;
  c.reset_per_million = random.percent(30) ? random.between(10, 300) : 0;
  if (random.percent(40)) c.log_bytes_max = static_cast<size_t>(random.between(500, 5000));
}

void set_uneven(Conditions& c, Random& random) {
  c.hurry = 10;
  c.op_every_us = 10 * kMs;
  c.keys = static_cast<int>(random.between(10, 40));
  c.has_disks = c.syncs_known = random.percent(50);
  c.sync_every_us = 100 * kMs;
  c.absence_us = random.percent(50) ? 1000 * kMs : 0;
}

void set_blackout(Conditions& c, Random& random) {
  c.hurry = 10;
  c.op_every_us = 5 * kMs;
  c.keys = static_cast<int>(random.between(40, 120));
  c.has_disks = c.syncs_known = c.awaits_syncs = true;
  c.sync_every_us = random.between(10, 50) * kMs;
}

void set_far(Conditions& c, Random& random) {
  c.racks = {3, 3};
  c.lanes = 1;
  c.hurry = 10;
  c.op_every_us = 5 * kMs;
  c.keys = static_cast<int>(random.between(40, 120));
}

void set_fills(Conditions& c, Random& random) {
  c.lanes = 1;
  c.hurry = 10;
  c.op_every_us = 20 * kMs;
  c.load_us = 35 * kSecond;
  c.keys = static_cast<int>(random.between(40, 120));
  c.has_disks = c.syncs_known = random.percent(70);
  c.sync_every_us = 100 * kMs;
}

void set_firewalls(Conditions& c, Random& random) {
  c.hurry = 10;
  c.op_every_us = 10 * kMs;
  c.keys = static_cast<int>(random.between(40, 120));
}

void set_totals(Conditions& c, Random& random) {
  c.hurry = 10;
  c.op_every_us = 10 * kMs;
  c.load_us = 35 * kSecond;
  c.has_disks = c.syncs_known = random.percent(50);
  c.sync_every_us = 100 * kMs;
  c.absence_us = random.percent(50) ? 1000 * kMs : 0;
}

void set_old(Conditions& c, Random& random) {
  c.lanes = 1;
  c.hurry = 10;
  c.keys = static_cast<int>(random.between(10, 40));
  c.has_disks = true;
  c.syncs_known = true;
  c.sync_every_us = 100 * kMs;
}

// Only reads of all data centers ask other nodes for keys.
void set_late(Conditions& c, Random& random) {
  c.racks = {1, 1, 1};
  c.wan_delay_us = kMs;
  c.wan_rate = 0;
  c.lanes = 3;
  c.burst_us = 3 * kSecond;
  c.hurry = random.percent(80) ? 10 : 1;
  c.patience_us = 1800 * kMs;
}

// A disk has all that its node has acknowledged, and may be left with the last copy of it.
void set_last_copies(Conditions& c, Random& random) {
  c.lanes = 1;
  c.hurry = 10;
  c.op_every_us = 20 * kMs;
  c.load_us = 35 * kSecond;
  c.keys = static_cast<int>(random.between(40, 120));
  c.has_disks = c.syncs_known = c.awaits_syncs = true;
  c.sync_every_us = 10 * kMs;
}

void set_stale_donor(Conditions& c, Random& random) {
  set_last_copies(c, random);
  c.absence_us = 1000 * kMs;
  c.op_every_us = 5 * kMs;
  c.load_us = 15 * kSecond;
}

// Nothing fails, but in half of the seeds some messages take longer than a reservation lasts.
void set_contention(Conditions& c, Random& random) {
  c.hurry = 10;
  c.op_every_us = random.between(2, 20) * kMs;
  c.keys = static_cast<int>(random.between(2, 8));
  c.patience_us = 2 * kSecond;
  if (random.percent(50)) c.delay_us_spread = random.between(20, 200) * kMs;
}

void set_crossed_writes(Conditions& c, Random& random) {
  c.hurry = 10;
  c.op_every_us = random.between(3, 30) * kMs;
  // So many that some are left alone until their origin has settled again.
  if (random.percent(40)) c.keys = static_cast<int>(random.between(100, 300));
}

void set_rot(Conditions& c, Random& random) {
  c.hurry = 10;
  c.op_every_us = random.between(3, 10) * kMs;
  c.keys = static_cast<int>(random.between(20, 200));
  c.cold_percent = 1;
  c.has_disks = c.syncs_known = random.percent(50);
  c.sync_every_us = 100 * kMs;
  // Streams then skip writes, which have to be pulled from the damaged node.
  if (random.percent(50)) c.log_bytes_max = 1000;
}

void set_holes(Conditions& c, Random& random) {
  set_last_copies(c, random);
  c.op_every_us = 5 * kMs;
  c.load_us = 20 * kSecond;
  if (random.percent(50)) c.absence_us = 1000 * kMs;
}

void set_survivor(Conditions& c, Random& random) {
  set_cut(c, random);
  c.has_disks = c.syncs_known = random.percent(50);
}

void set_restarts(Conditions& c, Random& random) {
  set_locks(c, random);
  c.op_every_us = 500;
}

void set_newest(Conditions& c, Random& random) {
  set_last_copies(c, random);
  c.absence_us = 1000 * kMs;
}

// The first data center is never cut off, and has a majority of the racks with the rest.
void set_partings(Conditions& c, Random& random) {
  set_newest(c, random);
  c.is_crowded = true;
  c.wan_rate = 0;
  c.racks = {3, 2};
  if (random.percent(40)) c.racks = {3, random.between(2, 3), random.between(1, 2)};
}

void set_orphans(Conditions& c, Random& random) {
  set_newest(c, random);
  c.has_disks = c.syncs_known = c.awaits_syncs = random.percent(50);
  c.is_crowded = random.percent(50);
  if (c.is_crowded) c.racks = {3, 2};
}

void set_handovers(Conditions& c, Random& random) {
  c.hurry = 10;
  c.lanes = static_cast<int>(random.between(2, 3));
  c.op_every_us = random.between(2, 6) * kMs;
  c.patience_us = 2 * kSecond;
  c.pops_wait = random.percent(50);
  c.primary_rack = random.below(4);
  c.has_disks = c.syncs_known = random.percent(30);
  c.sync_every_us = 100 * kMs;
}

// The other clients are few.
void set_calm_transfers(Conditions& c, Random& random) {
  c.hurry = 10;
  c.lanes = static_cast<int>(random.between(1, 2));
  c.op_every_us = 100 * kMs;
  c.primary_rack = random.below(4);
}

void set_transfers(Conditions& c, Random& random) {
  set_calm_transfers(c, random);
  c.fault_every_us = random.between(1000, 3000) * kMs;
  c.reset_per_million = random.percent(30) ? random.between(10, 300) : 0;
  c.partition_percent = c.crash_percent = 30;
  c.pause_percent = c.clog_percent = 20;
}

void set_calm_changes(Conditions& c, Random& random) {
  c.hurry = 10;
  c.op_every_us = random.between(4, 15) * kMs;
  c.load_us = random.between(18, 28) * kSecond;
  c.keys = static_cast<int>(random.between(4, 40));
  c.patience_us = 2 * kSecond;
  c.wan_rate = 0;
  c.wan_delay_us = std::min(c.wan_delay_us, 30 * kMs);
  c.move_percent = 0;
  c.pops_wait = random.percent(25);
  c.uses_primaries = random.percent(50);
  c.primary_rack = random.below(5);
  c.has_disks = c.syncs_known = random.percent(30);
  c.sync_every_us = 100 * kMs;
  c.flush_every_us = random.percent(40) ? random.between(100, 500) * kMs : 0;
}

void set_changes(Conditions& c, Random& random) {
  const Conditions drawn = c;
  set_calm_changes(c, random);
  c.move_percent = drawn.move_percent;
  c.patience_us = drawn.patience_us;
  c.phase_fault_percent = random.percent(70) ? random.between(10, 60) : 0;
  c.fault_every_us = random.percent(70) ? random.between(1500, 6000) * kMs : 0;
  c.reset_per_million = random.percent(40) ? random.between(100, 2000) : 0;
  c.crash_percent = c.clog_percent = 25;
  c.unsafe_crashes = random.percent(15);
  c.wish_percent = random.percent(15) ? 20 : 0;
  c.absence_us = random.percent(15) ? random.between(1500, 6000) * kMs : 0;
  if (random.percent(20)) c.log_bytes_max = static_cast<size_t>(random.between(500, 5000));
  if (random.percent(20)) c.delay_us_spread = random.between(1, 50) * kMs;
  c.cold_percent = random.percent(20) ? random.between(10, 100) : 0;
  c.has_streams = random.percent(15);
  c.moves_members = random.percent(15);
}

void set_laggards(Conditions& c, Random& random) {
  set_calm_changes(c, random);
  c.lanes = 2;
  c.op_every_us = 3 * kMs;
  c.load_us = 15 * kSecond;
  c.keys = static_cast<int>(random.between(6, 20));
  c.flush_every_us = 0;
}

constexpr SceneSetting kSettings[] = {
    {Scene::kLateAnswers, "late", set_late},
    {Scene::kLostWithMemory, "lost", set_lost},
    {Scene::kOldDisk, "old", set_old},
    {Scene::kSlowRemovals, "removals", set_removals},
    {Scene::kCutOff, "cut", set_cut},
    {Scene::kRestarts, "restarts", set_restarts, 5, 0x4e57},
    {Scene::kUnevenRacks, "uneven", set_uneven, 5, 0x0dd5},
    {Scene::kHeldUpLocks, "held", set_locks, 3, 0x10c5},
    {Scene::kBlackout, "blackout", set_blackout, 5, 0xb1ac},
    {Scene::kLateRelays, "relays", set_far, 2, 0x4e1a},
    {Scene::kSoleSurvivor, "survivor", set_survivor, 2, 0x501e},
    {Scene::kBesideAbsent, "absent", set_absent, 3, 0xab52},
    {Scene::kLeftOutDisks, "left-out", set_last_copies, 2, 0x1ef7},
    {Scene::kLostAcks, "acks", set_far, 2, 0xac55},
    {Scene::kDisturbedFills, "fills", set_fills, 3, 0xf111},
    {Scene::kFirewalls, "firewalls", set_firewalls, 3, 0xf14e},
    {Scene::kAbsentTotals, "totals", set_totals, 3, 0x707a},
    {Scene::kContention, "contention", set_contention, 3, 0xc047},
    {Scene::kNewestDisk, "newest", set_newest, 2, 0x9a95},
    {Scene::kCrossedWrites, "crossed", set_crossed_writes, 3, 0xba5e},
    {Scene::kRot, "rot", set_rot, 4, 0x2077},
    {Scene::kStaleDonor, "donor", set_stale_donor, 2, 0xd0e0},
    {Scene::kHoles, "holes", set_holes, 2, 0x401e},
    {Scene::kPartings, "partings", set_partings, 2, 0x9a28},
    {Scene::kOrphans, "orphans", set_orphans, 1, 0x0294},
    {Scene::kHandovers, "handovers", set_handovers, 4, 0x4a01},
    {Scene::kTransfers, "transfers", set_transfers, 4, 0x7e00},
    {Scene::kLostCoordinators, "coordinators", set_calm_transfers, 2, 0x8200},
    {Scene::kLockedHandovers, "locked-handovers", set_calm_transfers, 2, 0x8600},
    {Scene::kChanges, "changes", set_changes, 12, 0xc4a2},
    {Scene::kCalmChanges, "calm-changes", set_calm_changes, 3, 0xca13},
    {Scene::kLaggards, "laggards", set_laggards, 3, 0x1a66},
    {Scene::kLeaders, "leaders", set_leaders, 20, 0x1ead},
    {Scene::kAtomic, "atomic", set_atomic, 15, 0xa703},
    {Scene::kRouted, "routed", set_atomic, 15, 0x4020},
};

}  // namespace

std::span<const SceneSetting> scene_settings() {
  return kSettings;
}

void set_scene(Scene scene, Conditions& c, Random& random) {
  c.fault_every_us = c.reset_per_million = c.clog_percent = c.crash_percent = 0;
  c.unsafe_crashes = false;
  c.delay_us_spread = 500;
  c.log_bytes_max = size_t{1} << 20;
  c.op_every_us = random.between(2, 3) * kMs;
  c.load_us = random.between(12, 20) * kSecond;
  c.keys = static_cast<int>(random.between(2, 4));
  std::ranges::find(kSettings, scene, &SceneSetting::scene)->set(c, random);
}

std::string Conditions::describe() const {
  auto number = [](int64_t value) { return std::to_string(value); };
  return "delay " + number(delay_us_min) + "+" + number(delay_us_spread) + " us, wan " +
         number(wan_delay_us) + " us, resets " + number(reset_per_million) + "/M, partitions " +
         number(partition_percent) + " pauses " + number(pause_percent) + " crashes " +
         number(crash_percent) + (unsafe_crashes ? " (any time)" : "") + " clocks " +
         number(clock_percent) + " slow " + number(clog_percent) + ", a fault every " +
         number(fault_every_us / kMs) + " ms, a request every " + number(op_every_us) + " us for " +
         number(load_us / kSecond) + " s, " + number(lanes) + " lanes, " + number(keys) +
         " keys, hurry " + number(hurry) + ", log " + number(static_cast<int64_t>(log_bytes_max)) +
         " bytes, wan rate " + number(wan_rate) + (compresses ? " compressed" : "") +
         (history_bytes > 0 ? ", histories of " + std::to_string(history_bytes) + " bytes" : "") +
         (has_disks ? ", disks synced every " + number(sync_every_us / kMs) + " ms" : "") +
         (awaits_syncs ? ", which writes wait for" : "") +
         (awaited() == Awaited::kWrite ? ", writes wait for the system" : "") +
         (hunt_rest_us > 0 ? ", hunts" : "") + (syncs_known ? ", what is known too" : "") +
         (cold_percent > 0 ? ", values on disk " + number(cold_percent) + " %" : "") +
         (has_pages ? ", in pages" : "") + (queues_writes ? ", writes queue" : "") +
         (wish_percent > 0 ? ", operator " + number(wish_percent) + " %" : "") +
         (move_percent > 0 ? ", moves " + number(move_percent) + " %" : "") +
         (hint_disk_bytes > 0 ? ", hints on disk " + std::to_string(hint_disk_bytes) : "") +
         (flush_every_us > 0 ? ", flushes" : "") + (pops_wait ? ", pops wait" : "") +
         (runs_scripts ? ", scripts" : "") + (uses_primaries ? ", primaries" : "") +
         (primary_rack > 0 ? ", rack " + number(primary_rack) + " first" : "") +
         (moves_members ? ", members move" : "") + (has_streams ? ", streams" : "") +
         (starts_off_time ? ", starts off time" : "") + (freezes_clocks ? ", clocks freeze" : "") +
         (has_ragged_cuts ? ", ragged cuts" : "") +
         (long_cut_us > 0 ? ", cut for " + number(long_cut_us / kSecond) + " s" : "") +
         (fails_over ? ", fails over to other data centers" : "") +
         (absence_us > 0 ? ", gives up after " + number(absence_us / kMs) + " ms" : "") +
         (refused_per_thousand > 0
              ? ", frames refused " + std::to_string(refused_per_thousand) + "/K"
              : "") +
         (short_turns_percent > 0 ? ", short turns " + number(short_turns_percent) + " %" : "");
}

}  // namespace dyno::simulator
