#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Data on disk: what survives, what a crash and a bad disk may do, and what they may not.

The cases are in durable_*.py by topic; --only NAME runs those whose name has it in it, --long
kills a node five hundred times.
"""

import os
import shlex
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE)

# pylint: disable=wrong-import-position
import durable_cold
import durable_crash
import durable_damage
import durable_data
import durable_end
import durable_node
import durable_restart
import durable_ring
import durable_snapshot
import tally


def cases(long):
    kills = {"always": 250, "no": 200, "everysec": 50} if long else {"always": 3, "no": 3}
    yield "data at always", durable_data.all_types, "always", 100000 if long else 3000
    if long:
        yield "data at everysec", durable_data.all_types, "everysec", 100000
        yield "data at no", durable_data.all_types, "no", 100000
    yield "fewer databases", durable_data.fewer_databases
    yield "changes after a restart", durable_data.changes_after_restart, "no"
    yield "flushes", durable_data.flushed_data
    yield "small and large flushes", durable_data.flushes_rewrite_little
    yield "expired keys", durable_data.expired_keys
    yield "an idle log", durable_data.idle_log
    yield "space", durable_data.space_comes_back
    yield "space under a trickle", durable_data.space_comes_back_under_a_trickle, 1 << 20, 30
    yield "space of most keys, trickle", durable_data.space_comes_back_under_a_trickle, 9000, 900
    yield "space of values that shrank", durable_data.space_comes_back_when_values_shrink
    yield "space of what expired while down", durable_data.space_comes_back_after_a_restart
    yield "space of a flush", durable_data.space_of_a_flush_comes_back_after_a_restart
    for fsync, count in kills.items():
        yield "kills at " + fsync, durable_crash.crash_cycles, fsync, count, 11
    for fsync, loses in ("default", False), ("everysec", True), ("no", True):
        cycles = 50 if long else 3
        yield "power lost at " + fsync, durable_crash.power_cycles, fsync, cycles, loses
    yield "slow syncs are told", durable_crash.slow_syncs_are_told
    yield "power lost: the control", durable_crash.replies_before_the_sync_are_found
    if long:
        # Files and compactions all the time.
        small = ("--storage-buffer", "1mb")
        yield "kills with small buffers", durable_crash.crash_cycles, "no", 100, 12, small
    yield "values leave and return", durable_cold.values_leave_and_return
    yield "large collections leave and return", durable_cold.large_collections_leave_and_return
    yield "hot values are read first", durable_cold.hot_values_are_read_first
    yield "kills beyond memory", durable_cold.kills, "no", 60 if long else 4
    yield "full disk beyond memory", durable_cold.full_disk
    yield "fields expire while down", durable_cold.fields_expire_while_down
    yield "ends while reading", durable_cold.ends_while_reading
    yield "starts that fail late", durable_end.start_fails
    yield "snapshots at once", durable_end.many_save_at_once
    yield "ends while others wait", durable_end.ends_while_others_wait
    yield "ends during a script on a full disk", durable_end.long_script_on_a_full_disk
    yield "long commands on a full disk", durable_end.long_commands_on_a_full_disk
    yield "ends after a snapshot", durable_end.ends_after_a_snapshot
    yield "many wait for the disk", durable_end.waiting_blocks_nobody
    yield "eviction", durable_cold.eviction_takes_keys
    yield "an overlong name", durable_cold.an_overlong_name_is_refused
    yield "eviction of values on disk", durable_cold.eviction_takes_cold_keys
    yield "nothing to evict", durable_cold.values_move_when_nothing_may_be_evicted
    yield "no eviction by a restart", durable_cold.reading_back_evicts_nothing_that_had_room
    yield "only keys to evict", durable_cold.keys_are_evicted_while_reading_if_no_value_can_move
    yield "a cache beside cold values", durable_cold.a_cache_beside_values_on_disk_is_still_evicted
    yield "a full cache stays", durable_cold.reading_cold_values_leaves_a_cache_that_has_overflowed
    yield "eviction while reading", durable_cold.eviction_while_reading
    yield "maxmemory is raised while reading", durable_cold.maxmemory_is_raised_while_reading
    yield "eviction from a large tag", durable_cold.eviction_while_a_large_tag_is_read
    yield "eviction of long keys", durable_cold.eviction_of_long_keys_while_a_slow_disk_is_read
    yield "eviction while the disk hangs", durable_cold.eviction_while_the_disk_hangs
    yield "no eviction for buffers", durable_cold.nothing_is_evicted_for_buffers
    yield "rewritten values stay on disk", durable_cold.rewritten_values_stay_on_disk
    yield "idle counters", durable_cold.idle_counters_do_not_hold_up_other_values
    yield "tombstones keep no script from the disk", durable_cold.a_script_reads_beside_tombstones
    yield "keys alone fill memory", durable_cold.keys_alone_fill_memory
    yield "loss at everysec", durable_crash.everysec_loses_little
    yield "answers while reading", durable_restart.at_once_and_right
    yield "the slot that is being read", durable_restart.slot_that_is_being_read
    yield "many waiting keys cost little", durable_restart.many_waiting_keys_cost_little
    yield "a large tag holds up no other", durable_restart.a_large_tag_holds_up_no_other
    yield "a tag of few large values", durable_restart.nor_does_a_tag_of_few_large_values
    yield "who has left stops waiting", durable_restart.who_has_left_stops_waiting
    yield "scripts while reading", durable_restart.scripts_see_all
    yield "the disk recovers while reading", durable_restart.disk_recovers_while_reading
    yield "changes while reading", durable_restart.changes_while_reading
    yield "a long list is read in parts", durable_restart.a_long_list_is_read_in_parts
    yield "small files are read once", durable_restart.small_files_are_read_once
    yield "torn tail", durable_damage.torn_tail, 1 if long else 29
    yield "flipped bits in the log", durable_damage.flipped_log, 40 if long else 3
    yield "salvaged log", durable_damage.salvaged_log
    yield "salvaged twice", durable_damage.salvaged_twice
    yield "damaged files", durable_damage.damaged_files
    yield "missing log", durable_damage.missing_log
    yield "flush in a script", durable_damage.flush_in_a_script
    yield "foreign directories", durable_damage.foreign_directories
    yield "deleted directory", durable_damage.deleted_directory
    yield "disk that hangs", durable_damage.hanging_disk
    yield "slow disk", durable_damage.slow_disk
    yield "snapshots", durable_snapshot.snapshots
    yield "a damaged snapshot", durable_snapshot.damaged_snapshot
    yield "snapshots of all", durable_snapshot.snapshot_of_all
    yield "snapshots of an idle node", durable_snapshot.snapshot_of_an_idle_node
    yield "snapshots of a quiet node", durable_snapshot.snapshots_of_a_quiet_node
    yield "snapshots as on NFS", durable_snapshot.snapshots_where_names_cannot_be_exchanged
    yield "WAITAOF on a full disk", durable_snapshot.waitaof_on_a_full_disk
    yield "SHUTDOWN SAVE on a full disk", durable_snapshot.shutdown_on_a_full_disk
    yield "snapshots on a full disk", durable_snapshot.snapshot_on_a_full_disk
    yield "kills at snapshots", durable_snapshot.kills_during_snapshots, 30 if long else 2
    yield "full disk at always", durable_snapshot.full_disk, "always"
    yield "full disk at everysec", durable_snapshot.full_disk, "everysec"
    yield "removals before a full disk", durable_snapshot.removals_before_a_full_disk
    yield "an interrupted recovery from a full disk", durable_snapshot.interrupted_recovery
    yield "a full disk misses more than is kept", durable_ring.more_is_missed_than_kept
    yield "expiry on a full disk", durable_snapshot.expiry_on_a_full_disk
    yield "figures", durable_snapshot.figures
    yield "a node of a ring is killed", durable_ring.one_is_killed, "always"
    yield "all of a ring are killed", durable_ring.all_are_killed, "always", 10 if long else 1
    yield "a node of a ring has a damaged log", durable_ring.one_log_is_damaged
    yield "a node of a ring has damaged files", durable_ring.one_has_damaged_files, 1 if long else 4
    yield "a node of a ring cannot read its files", durable_ring.one_cannot_read_its_files
    yield "all of a ring lose power", durable_ring.all_lose_power, 10 if long else 1
    yield "flushed counters", durable_ring.flushed_counters_leave_the_disk
    yield "WAITAOF on a ring", durable_ring.waitaof_covers_forwarded_writes
    yield "a long WAITAOF on a ring", durable_ring.waitaof_outlasts_a_look_at_waiting_clients
    yield "a ring starts with one node emptied", durable_ring.one_is_emptied_while_all_are_down
    yield "a snapshot just after a fill", durable_ring.snapshot_just_after_a_fill
    yield "a ring starts with one node behind", durable_ring.one_is_behind_when_all_start
    yield "an empty node waits for slow disks", durable_ring.one_is_behind_when_all_start, True
    yield "one disk of a ring is full", durable_ring.one_disk_is_full
    for fsync in "always", "everysec":
        yield "two disks of a ring are full, " + fsync, durable_ring.two_disks_are_full, fsync
    yield "two followers cannot store", durable_ring.two_followers_cannot_store
    yield "the only disk is full", durable_ring.the_only_disk_of_a_data_center_is_full
    yield "hints do not fill memory", durable_ring.hints_do_not_fill_memory
    yield "hints wait on disk", durable_ring.hints_on_disk
    yield "hints on disk are damaged", durable_ring.hints_on_disk, "damage"
    yield "hints on disk give way to data", durable_ring.hints_on_disk, "full"
    yield "hints outlive a restart", durable_ring.hints_outlive_a_restart
    for level in "dc_one", "dc_quorum":
        yield "hints are lost, " + level, durable_ring.hints_are_lost, level
    yield "a node of a ring starts on an old copy", durable_ring.one_is_old
    yield "a node returns to new ones", durable_ring.one_is_old, 600, True
    yield "a ring around one that was alone", durable_ring.one_was_alone
    yield "functions", durable_snapshot.functions_stay
    yield "functions on a slow disk", durable_snapshot.functions_on_a_slow_disk


def main():
    parser = tally.arguments(__doc__)
    parser.add_argument("--only", default="", help="run the cases whose name has this in it")
    parser.add_argument("--part", default="1/1", help="2/3: of every three cases the second one")
    given = parser.parse_args()
    part, parts = (int(number) for number in given.part.split("/"))
    words = shlex.split(given.server)
    durable_node.SERVER += [os.path.abspath(words[0])] + words[1:]
    count = tally.Tally("durable")
    for number, (name, function, *args) in enumerate(cases(given.long)):
        if given.only in name and number % parts == part - 1:
            count.run(name, function, *args)
    count.finish()


if __name__ == "__main__":
    main()
