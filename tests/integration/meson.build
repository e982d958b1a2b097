# A process-level test is a Python program that starts the servers itself and ends with the line
# "N passed, N failed, N skipped". They wait for about half of their time, so several run at once.
# Those of ../golden, ../differential and ../clients are listed here, too.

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
  ['bench_compare', with_bench],
  ['ring_namespaces', with_bench],
  ['tls', with_bench],
  ['ring_linearizable', ['--judge', judge_history.full_path()]],
  ['ring_verify', with_bench],
  ['moves', with_bench],
  ['differential', ['--ring', 'dc_one', '--commands', '10000'], 'differential_dc_one'],
  ['differential', ['--ring', 'dc_quorum', '--commands', '5000'], 'differential_dc_quorum'],
  ['differential', ['--ring', 'dc_primary', '--spread', '--commands', '8000'], 'differential_spread'],
]
foreach name : [
  'acl',
  'acl_databases',
  'admin_access',
  'atomicity',
  'backups',
  'busy_scripts',
  'clients',
  'commands_page',
  'config_cli',
  'configuration_page',
  'config_as_typed',
  'console',
  'heavy_clients',
  'console_visitors',
  'cross_owner',
  'cut_over',
  'databases',
  'differential',
  'doc_commands',
  'doc_links',
  'dynomite',
  'environment',
  'failover',
  'flush_race',
  'followers',
  'foreign_settings',
  'frameworks',
  'golden',
  'grow',
  'installed',
  'interleavings',
  'job_queues',
  'keeps_data',
  'key_specs',
  'large_values',
  'live_import',
  'long_absence',
  'memory_return',
  'metrics',
  'metrics_page',
  'migrate',
  'module_types',
  'search',
  'search_answers',
  'newer_commands',
  'newer_formats',
  'notifications',
  'old_encodings',
  'placement',
  'prometheus',
  'protections',
  'pubsub',
  'rdb_files',
  'redis_cluster',
  'redis_conf',
  'release_data',
  'replace',
  'ring_access',
  'ring_atomic',
  'ring_balancer',
  'ring_cache',
  'ring_clock',
  'ring_commands_page',
  'ring_counters',
  'ring_faults',
  'ring_fill',
  'ring_gather',
  'ring_identity',
  'ring_join',
  'ring_key_groups',
  'ring_lacking',
  'ring_leaders',
  'ring_level_table',
  'ring_levels',
  'ring_partial_cuts',
  'ring_locks',
  'ring_min_replicas',
  'ring_moves',
  'ring_one_server',
  'ring_order',
  'ring_primary',
  'ring_process',
  'ring_queues',
  'ring_restart',
  'ring_rollback',
  'ring_rot',
  'ring_salvage',
  'ring_scope',
  'ring_script',
  'ring_scripts',
  'ring_sentinel',
  'ring_snapshot',
  'ring_sparse',
  'ring_strangers',
  'ring_streams',
  'ring_read_leases',
  'ring_takeover',
  'ring_tls',
  'ring_tracking',
  'ring_undo',
  'ring_wait',
  'ring_waiters',
  'ring_wan',
  'ring_wide',
  'salvage',
  'script_libraries',
  'scrub',
  'stalls',
  'streams',
  'systemd',
  'takeover',
  'tracking',
  'undeclared',
  'wrong_list',
]
  process_tests += [[name, []]]
endforeach
# These measure the machine, and need it for themselves. The others are in the suites 'first' and
# 'waiting', beside which scripts/test compiles the unit tests.
undisturbed = ['placement', 'stalls']
# These wait for timeouts, and leave the processors to the others.
waiting = [
  'bench_compare',
  'bench_failures', 'cross_owner', 'environment', 'long_absence', 'replace', 'ring_clock', 'ring_counters',
  'ring_linearizable', 'ring_namespaces', 'ring_rot', 'ring_salvage', 'ring_wait', 'ring_wide', 'salvage', 'scrub',
  'tls', 'wrong_list',
]
priority = 100
foreach row : process_tests
  lane = row[0] in waiting ? 'waiting' : 'first'
  test(
    row.get(2, row[0]),
    runner,
    args: [row[0], '--server', dyno_server.full_path()] + row[1],
    depends: [dyno_server, dyno_bench, judge_history],
    # Otherwise meson has libc fill all memory that Python allocates or frees.
    env: ['MALLOC_PERTURB_=0'],
    suite: row[0] in undisturbed ? ['process'] : ['process', lane],
    is_parallel: row[0] not in undisturbed,
    priority: priority,
    timeout: 2 * hung_s,
  )
  priority = priority - 1
endforeach

# The last release is built beside the unit tests, and upgraded after them.
last_release = '4c0317af'
git = find_program('git', required: false)
upgrade_args = ['ring_upgrade', '--server', dyno_server.full_path()] + with_bench
upgrade_depends = [dyno_server, dyno_bench]
if git.found() and run_command(git, 'cat-file', '-e', last_release, check: false).returncode() == 0
  released_server = custom_target(
    output: 'released-server',
    command: [find_program('../../scripts/build_commit'), last_release, '@OUTPUT@'],
    build_by_default: false,
  )
  upgrade_args += ['--old', released_server.full_path()]
  upgrade_depends += released_server
endif
if not meson.is_cross_build() and get_option('b_sanitize') == 'none'
  test(
    'ring_upgrade',
    runner,
    args: upgrade_args,
    depends: upgrade_depends,
    env: ['MALLOC_PERTURB_=0'],
    suite: 'process',
    priority: 100,
    timeout: 2 * hung_s,
  )
endif
