# The simulator: see world.h. A minute of it runs with every test; run it longer by hand:
#   build/tests/simulator/simulator --seeds 1..10000
simulator_sources = files(
  'appends.cc',
  'checks.cc',
  'checks_end.cc',
  'conditions.cc',
  'disk.cc',
  'faults.cc',
  'fills.cc',
  'flushes.cc',
  'handovers.cc',
  'histories.cc',
  'holes.cc',
  'hunter.cc',
  'leaders.cc',
  'ledger.cc',
  'lies.cc',
  'list_history.cc',
  'lock_hosts.cc',
  'losses.cc',
  'main.cc',
  'modules.cc',
  'network.cc',
  'node_engine.cc',
  'operators.cc',
  'orphans.cc',
  'partings.cc',
  'partitions.cc',
  'processes.cc',
  'promises.cc',
  'rot.cc',
  'routed_clients.cc',
  'routed_node.cc',
  'scenes.cc',
  'serializability.cc',
  'told_store.cc',
  'transfers.cc',
  'waits.cc',
  'whole_commands.cc',
  'workload.cc',
  'world.cc',
)
simulator = executable(
  'simulator',
  simulator_sources,
  cpp_pch: dev_pch,
  include_directories: root,
  implicit_include_directories: false,
  link_with: [program_parts, ring_store_parts],
  dependencies: tested_deps + [linearizability_dep] + allocator_deps,
  build_by_default: false,
  override_options: long_running,
  # See routed_node.cc.
  link_args: without_lto + ['-Wl,--wrap=clock_gettime'],
)
test('simulator', simulator, args: ['--seeds', '1..1000', '--seconds', '60'], suite: ['unit', 'ring'],
     priority: 6, timeout: hung_s)
test('simulator_modules', simulator, args: ['--modules', '--seeds', '1..15'], suite: ['unit', 'ring'],
     timeout: hung_s)
test('simulator_lies', simulator, args: ['--lies', '--seeds', '1..15'], suite: ['unit', 'ring'],
     timeout: hung_s)
test('simulator_sparse', simulator, args: ['--sparse', '--seeds', '1..60', '--seconds', '10'],
     suite: ['unit', 'ring'], timeout: hung_s)
# Seeds that have found a defect.
foreach name, args : {
  # A node that was given up while it stood still brought removed elements back.
  'given_up': ['--seeds', '8346'],
  # A node whose disk came back before it had ever published let the others drop their only copies.
  'young_disk': ['--seeds', '30149'],
  # So did a node that was filled by peers which had begun anew, before it turned out to be stale.
  'filled_disk': ['--scene', 'left-out', '--seeds', '4625'],
  # A node that fetched a large collection left out the old elements that had returned with a disk.
  'old_elements': ['--scene', 'left-out', '--seeds', '133081'],
  # A donor that had never published left no gap, and the node with the only copy dropped it.
  'young_donor': ['--scene', 'newest', '--seeds', '920370'],
  # Writes that were refused kept the slots that they had, and older ones piled up behind them.
  'contention': ['--scene', 'contention', '--seeds', '935'],
  # A node lost a key's tombstones, got an old state, and asked the others only when theirs had gone.
  'lost_tombstones': ['--scene', 'rot', '--seeds', '292'],
  # Two nodes dropped their data, were cut off again, filled each other with nothing, and served.
  'empty_equals': ['--scene', 'partings', '--seeds', '37'],
  # A node that had lost its majority believed the old answers of one that it had given up before.
  'old_answers': ['--seeds', '13486'],
  # A node came back at another address, and became the primary before all had found it.
  'moved_primary': ['--scene', 'handovers', '--seeds', '126'],
  # After a false ack, two nodes asked for a frame and sent the later ones, ever more often.
  'futile_gaps': ['--lies', '--seeds', '180'],
  # A node on an old disk merged its old log after it had dropped its data.
  'old_log': ['--seeds', '1254'],
  # A node came back from a long absence with removed members, since another had been refilling.
  'slow_refill': ['--seeds', '1100'],
  # A data center kept a removed member for a gap of one far node, although another had none.
  'far_gap': ['--seeds', '1971'],
  # A node that was cut off just after its start kept popped elements for a gap that had closed.
  'closed_gap': ['--seeds', '1977'],
  # Two members with dirty keys distrusted the third for the horizon of a node with other keys.
  'foreign_horizon': ['--seeds', '2610'],
  # A fill waited for an intent, whose decider waited for the filling node as its witness.
  'held_fill': ['--seeds', '595'],
  # A gateway's only neighbour was removed, and its own stream was sent neither way.
  'lone_gateway': ['--seeds', '1309'],
  # A node pulled an expired key, merged its SET from the log later, and kept it without a deadline.
  'expired_again': ['--seeds', '3748'],
  # A member pulled from one that could not read a value, and counted as caught up without it.
  'damaged_source': ['--seeds', '7213'],
  # A deposed leader salvaged its entries, and then dropped their keys for a late one.
  'late_salvage': ['--seeds', '7266'],
  # Of two pipelined reads of one key, the second showed the older value.
  'reads_in_order': ['--scene', 'routed', '--seeds', '7'],
  # A deposed leader dropped the last copy of a key, to undo a write that came after its term.
  'last_copy': ['--seeds', '2453'],
  # A late command built on a key whose intent had just been undone, and was committed.
  'undone_intent': ['--scene', 'routed', '--seeds', '10'],
  # A deposed leader dropped the last whole copy of a key, as its successor had skipped entries.
  'skipped_entries': ['--seeds', '8665'],
  # A write that a deposed leader had salvaged was not sent to the other data center.
  'unsent_salvage': ['--seeds', '14415'],
  # A decision in doubt went to the next leader, which had only been read, and answered that it was made.
  'other_decider': ['--seeds', '19436'],
  # A lock was routed to the primary, and the node that had been asked for it granted the next like it.
  'rerouted_lock': ['--seeds', '18161'],
  # A deposed leader salvaged a forwarded write, was elected again, and ran it once more.
  'salvaged_ticket': ['--seeds', '7609'],
  # A stream skipped slots before its first link, never told them, and sent no marks any more.
  'untold_skip': ['--seeds', '16476'],
  # The simulator gave a turn to a process that had ended.
  'ended_process': ['--seeds', '1755'],
  # The only caught-up follower lost its disk, and writes that a deposed leader refused took effect.
  'kept_writes': ['--seeds', '427'],
  # A node that was given up had written at a weaker level, and brought back an item of a led list.
  'led_returns': ['--seeds', '1295'],
  # All members of a new group restarted, counted as lacking its keys, and a write took effect twice.
  'restarted_switch': ['--seeds', '414'],
}
  test('simulator_' + name, simulator, args: args, suite: ['unit', 'ring'], timeout: hung_s)
endforeach
# Checks that the simulator finds planted mistakes. Each stops at the first seed that does.
test('simulator_controls', simulator, args: ['--controls', '--seeds', '1..400'], suite: ['unit', 'ring'],
     priority: 6, timeout: hung_s)

large_ring = executable(
  'large_ring',
  ['large_ring.cc', 'light_ring.cc'],
  include_directories: root,
  implicit_include_directories: false,
  link_with: doctest_main,
  dependencies: [planted_ring_dep, engine_dep, libraries['doctest']] + allocator_deps,
  build_by_default: false,
  override_options: long_running,
  link_args: without_lto,
)
test('large_ring', large_ring, suite: ['unit', 'ring'], timeout: hung_s)
