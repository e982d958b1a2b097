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
  ['ring_verify', with_bench],
  ['moves', with_bench],
  ['differential', ['--ring', 'dc_one', '--commands', '10000'], 'differential_dc_one'],
  ['differential', ['--ring', 'dc_quorum', '--commands', '5000'], 'differential_dc_quorum'],
  ['differential', ['--ring', 'dc_primary', '--spread', '--commands', '8000'], 'differential_spread'],
]
foreach name : [
  'acl',
  'admin_access',
  'atomicity',
  'busy_scripts',
  'clients',
  'commands_page',
  'config_cli',
  'configuration_page',
  'config_as_typed',
  'console',
  'cross_owner',
  'differential',
  'doc_commands',
  'doc_links',
  'dynomite',
  'environment',
  'flush_race',
  'frameworks',
  'golden',
  'grow',
  'installed',
  'interleavings',
  'job_queues',
  'keeps_data',
  'key_specs',
  'live_import',
  'long_absence',
  'memory_return',
  'metrics',
  'migrate',
  'newer_commands',
  'notifications',
  'placement',
  'prometheus',
  'pubsub',
  'rdb_files',
  'redis_cluster',
  'redis_conf',
  'release_data',
  'replace',
  'ring_basis',
  'ring_cache',
  'ring_clock',
  'ring_counters',
  'ring_faults',
  'ring_fill',
  'ring_gather',
  'ring_identity',
  'ring_join',
  'ring_key_groups',
  'ring_levels',
  'ring_locks',
  'ring_order',
  'ring_primary',
  'ring_process',
  'ring_queues',
  'ring_restart',
  'ring_rot',
  'ring_salvage',
  'ring_scope',
  'ring_script',
  'ring_scripts',
  'ring_sparse',
  'ring_strangers',
  'ring_streams',
  'ring_takeover',
  'ring_tls',
  'ring_tracking',
  'ring_wait',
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
  'ring_namespaces', 'ring_rot', 'ring_salvage', 'ring_wait', 'ring_wide', 'salvage', 'scrub',
  'tls', 'wrong_list',
]
priority = 100
foreach row : process_tests
  lane = row[0] in waiting ? 'waiting' : 'first'
  test(
    row.get(2, row[0]),
    runner,
    args: [row[0], '--server', dyno_server.full_path()] + row[1],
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
