# Every test of the project, registered once; scripts/test and the sanitizer builds run this list.
#
# A unit test is a file NAME_test.cc that includes <doctest/doctest.h>, has no main(), and keeps all
# in the namespace dyno::NAME_test; its NAME stands in one of the lists below, by the folder it tests.
# All are compiled into one program: `meson test NAME` runs `tests/unit_tests NAME`. Who works on one
# builds it alone with `ninja tests/NAME_test`. Those called NAME_laws_test.cc check laws with
# rapidcheck, here always from one seed; RC_PARAMS="seed=7 max_success=10000" in the environment of
# the program itself looks further.
#
# A process-level test is a Python program that starts the servers itself and ends with the line
# "N passed, N failed, N skipped". They wait for about half of their time, so several run at once.

# Seconds after which a test counts as hung; a process-level test gets twice as many. All need far
# fewer, but on a machine that is busy with others.
hung_s = 600

protocol_tests = [
  'extended', 'glob', 'number', 'peer_message', 'resp_reply', 'resp_request', 'token',
]
engine_tests = [
  'adoption', 'bitmap', 'blocking', 'brief_record', 'btree', 'clock_sweep', 'cold_gate',
  'compactor', 'counter_map', 'delta', 'delta_fold', 'delta_laws', 'delta_refusal', 'draws', 'dump',
  'effects', 'element_stamps', 'entry', 'evictor', 'executor', 'expirer', 'expiry', 'fact_order',
  'field_merge', 'field_search', 'flush_map', 'frame_cut', 'frame_order', 'generic', 'geo',
  'gone_items', 'hash', 'hyperloglog', 'inline_counter', 'inline_record', 'item_ids', 'key_collect',
  'key_history', 'key_parts', 'key_prefetch', 'key_version', 'lcs', 'list', 'log_damage',
  'log_rewrites', 'memory', 'merge', 'merge_laws', 'merge_result', 'missing_values', 'name_table',
  'packed', 'packed_rows', 'page_directory', 'paged_merge', 'pager', 'plain_string', 'rack_actor',
  'recording', 'removal_cost', 'replica', 'replica_memory', 'rocks_journal', 'rocks_store', 'scan',
  'set', 'shared_counter', 'shelved_deadlines', 'slot_deadlines', 'slot_digest', 'slot_drop',
  'sort', 'stamp', 'stamp_map', 'state_loader', 'string_parts', 'table', 'transaction',
  'two_ended_vector', 'zset',
]
bench_tests = [
  'bench_distribution', 'bench_histogram', 'bench_process_meter', 'bench_reply_parser',
  'bench_schedule',
]
ring_tests = [
  'absence', 'actor_lease', 'address_book', 'anti_entropy', 'bootstrap', 'clock_vote',
  'completeness', 'coordinator', 'crowded_ring', 'failure_detector', 'former_replicas',
  'frontier', 'gaps', 'gateways', 'joined_frames', 'lacking_keys', 'lane', 'lane_greeting',
  'leases', 'pool', 'quorum', 'reservations',
  'shared_level', 'stand_in', 'stream', 'timer_queue', 'topology', 'wan_budget', 'wan_window',
  'write_board',
]
src_tests = [
  'backlog', 'certificate_names', 'collector', 'config', 'config_file', 'config_value',
  'control_group', 'disk_watch', 'lasting_memory', 'pending_replies', 'read_failures', 'read_queue',
  'reply_windows', 'request_text', 'ring_store', 'sparing', 'tls_stream',
]
unit_names = {
  'protocol': protocol_tests, 'engine': engine_tests, 'ring': ring_tests, 'src': src_tests,
  'bench': bench_tests,
}

# Optimising the tests would take longer than running them: what they test is optimised.
unoptimised = ['b_lto=false', 'optimization=g']
long_running = ['b_lto=false', 'optimization=2']

# The ring of all tests: with the mistakes that the simulator can plant, all switched off at first.
planted_ring_dep = declare_dependency(
  compile_args: '-DDYNO_PLANTED_FAULTS',
  link_with: static_library(
    'planted_ring',
    ring_sources,
    cpp_args: '-DDYNO_PLANTED_FAULTS',
    include_directories: root,
    implicit_include_directories: false,
    dependencies: [protocol_dep, xxhash_dep],
    build_by_default: false,
    override_options: long_running,
  ),
)
tested_deps = [config_dep, planted_ring_dep]

ring_store_sources = files('../src/peers/ring_store.cc', '../src/peers/ring_store_repair.cc')
# Files of the two programs that stand for themselves.
program_parts = static_library(
  'program_parts',
  files('../src/control_group.cc', '../src/peers/collector.cc', '../src/peers/request_text.cc'),
  ring_store_sources,
  dyno_bench_tested_sources,
  implicit_include_directories: false,
  dependencies: tested_deps,
  build_by_default: false,
  override_options: unoptimised,
)
doctest_main = static_library(
  'doctest_main',
  'doctest_main.cc',
  build_by_default: false,
  override_options: unoptimised,
)
# Only compiled, so that a build with -Dreplication=false stays possible.
without_replication = static_library(
  'without_replication',
  files('../engine/executor.cc', '../src/config/config_load.cc'),
  cpp_args: '-DDYNO_NO_REPLICATION',
  implicit_include_directories: false,
  dependencies: config_dep,
  build_by_default: false,
  override_options: unoptimised,
)

unit_program = {
  'cpp_args': '-DDOCTEST_CONFIG_SUPER_FAST_ASSERTS',
  'implicit_include_directories': false,
  'link_with': [doctest_main, program_parts],
  # Not looked for until a test needs it, like doctest: programs are built without.
  'dependencies': tested_deps + declare_dependency(link_args: '-lrapidcheck'),
  'link_args': without_lto,
  'build_by_default': false,
  'override_options': unoptimised,
}
unit_sources = []
foreach folder, names : unit_names
  foreach name : names
    unit_sources += name + '_test.cc'
    executable(name + '_test', name + '_test.cc', kwargs: unit_program)
  endforeach
endforeach
unit_tests = executable('unit_tests', unit_sources, kwargs: unit_program)
foreach folder, names : unit_names
  foreach name : names
    test(
      name,
      unit_tests,
      args: name,
      depends: without_replication,
      suite: ['unit', folder],
      env: name.endswith('_laws') ? ['RC_PARAMS=seed=2024 max_success=200'] : [],
      # It mostly waits, which it should not do alone at the end.
      priority: name == 'rocks_store' ? 7 : 0,
      timeout: hung_s,
    )
  endforeach
endforeach

subdir('simulator')

# The style of the house, and the check that the check itself can fail.
python = find_program('python3')
test('tidy', python, args: [files('tidy.py')], suite: 'style', priority: 5, timeout: hung_s)
test('tidy_self', python, args: [files('tidy_self.py')], suite: 'style', priority: 5, timeout: hung_s)
test('clang_tidy', python, args: [files('clang_tidy.py'), '--build', meson.project_build_root()],
     suite: 'style', priority: -100, timeout: 1800, is_parallel: false)

# Histories of replicas by seed, for longer runs than the tests'.
executable(
  'replica_storm',
  'replica_storm.cc',
  include_directories: root,
  implicit_include_directories: false,
  dependencies: engine_dep,
  build_by_default: false,
  override_options: ['b_lto=false'],
  link_args: without_lto,
)

subdir('small_world')

# Program, further arguments, and a name if it runs more than once. The longest come first, so that
# none of them runs alone at the end.
with_bench = ['--bench', dyno_bench.full_path()]
process_tests = [
  ['durable', ['--part', '1/2'], 'durable_1'],
  ['durable', ['--part', '2/2'], 'durable_2'],
  ['spill', []],
  ['ring_spill', with_bench],
  ['bench_failures', with_bench],
  ['paging', []],
  ['scripts', []],
  ['ring_large', []],
  ['bad_input', []],
  ['bench_end_to_end', with_bench],
  ['ring_namespaces', with_bench],
  ['tls', with_bench],
  ['ring_verify', with_bench],
  ['differential', ['--ring', 'dc_one', '--commands', '10000'], 'differential_dc_one'],
  ['differential', ['--ring', 'dc_quorum', '--commands', '5000'], 'differential_dc_quorum'],
]
foreach name : [
  'acl', 'atomicity', 'clients', 'commands_page', 'config_cli', 'console', 'differential',
  'environment', 'flush_race', 'golden', 'grow', 'interleavings', 'long_absence', 'metrics',
  'migrate', 'notifications', 'placement', 'pubsub', 'redis_cluster', 'replace', 'ring_basis',
  'ring_cache', 'ring_clock', 'ring_counters', 'ring_faults', 'ring_fill', 'ring_gather',
  'ring_levels', 'ring_locks', 'ring_order', 'ring_process', 'ring_queues', 'ring_rot',
  'ring_salvage', 'ring_script', 'ring_scripts', 'ring_strangers', 'ring_takeover', 'ring_tls',
  'ring_tracking', 'ring_wait', 'ring_wan', 'ring_wide', 'salvage', 'script_libraries', 'scrub',
  'stalls', 'takeover', 'tracking', 'undeclared', 'wrong_list',
]
  process_tests += [[name, []]]
endforeach
# These measure the machine, and need it for themselves. The others are in the suites 'first' and
# 'waiting', beside which scripts/test compiles the unit tests.
undisturbed = ['placement', 'stalls']
# These wait for timeouts, and leave the processors to the others.
waiting = [
  'bench_failures', 'environment', 'long_absence', 'replace', 'ring_clock', 'ring_counters',
  'ring_namespaces', 'ring_rot', 'ring_salvage', 'ring_wait', 'ring_wide', 'salvage', 'scrub',
  'tls', 'wrong_list',
]
priority = 100
foreach row : process_tests
  lane = row[0] in waiting ? 'waiting' : 'first'
  test(
    row.get(2, row[0]),
    python,
    args: [files(row[0] + '.py'), '--server', dyno_server.full_path()] + row[1],
    depends: [dyno_server, dyno_bench],
    # Otherwise meson has libc fill all memory that Python allocates or frees.
    env: ['MALLOC_PERTURB_=0'],
    suite: row[0] in undisturbed ? ['process'] : ['process', lane],
    is_parallel: row[0] not in undisturbed,
    priority: priority,
    timeout: 2 * hung_s,
  )
  priority = priority - 1
endforeach

# Fuzz targets are fuzz_NAME.cc; scripts/fuzz builds and runs them with clang. Every build runs each
# on its seeds and past crashers in fuzz/fuzz_NAME.
fuzz_targets = []
foreach name, dep : {
  'config': tested_deps, 'resp': protocol_dep, 'commands': engine_dep, 'storm': engine_dep,
  'restore': engine_dep, 'delta': engine_dep, 'merge': engine_dep, 'peer_message': protocol_dep,
}
  fuzz_name = 'fuzz_' + name
  fuzz = get_option('fuzz')
  fuzz_target = executable(
    fuzz ? fuzz_name : fuzz_name + '_replay',
    fuzz ? [fuzz_name + '.cc'] : [fuzz_name + '.cc', 'fuzz_replay.cc'],
    include_directories: root,
    implicit_include_directories: false,
    dependencies: dep,
    link_args: fuzz ? ['-fsanitize=fuzzer'] : without_lto,
    override_options: fuzz ? ['b_lto=false'] : unoptimised,
    build_by_default: false,
  )
  fuzz_targets += fuzz_target
  if not fuzz
    test(
      fuzz_name,
      fuzz_target,
      args: meson.current_source_dir() / 'fuzz' / fuzz_name,
      suite: ['unit', 'fuzz'],
      timeout: hung_s,
    )
  endif
endforeach
if get_option('fuzz')
  alias_target('fuzz', fuzz_targets)
endif
