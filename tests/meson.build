# Every test of the project is registered once, below this folder; scripts/test and the sanitizer
# builds run that list.

# Seconds after which a test counts as hung; a process-level test gets twice as many. All need far
# fewer, but on a machine that is busy with others.
hung_s = 600

# Optimising the tests would take longer than running them: what they test is optimised.
unoptimised = ['b_lto=false', 'optimization=g']
long_running = ['b_lto=false', 'optimization=2']
if get_option('dev')
  unoptimised = []
  long_running = []
endif

# The ring of all tests: with the mistakes that the simulator can plant, all switched off at first.
planted_ring_dep = declare_dependency(
  compile_args: '-DDYNO_PLANTED_FAULTS',
  link_with: static_library(
    'planted_ring',
    ring_sources,
    cpp_args: '-DDYNO_PLANTED_FAULTS',
    cpp_pch: dev_pch,
    include_directories: root,
    implicit_include_directories: false,
    dependencies: [protocol_dep, xxhash_dep],
    build_by_default: false,
    override_options: long_running,
  ),
)
tested_deps = [config_dep, planted_ring_dep]

# The ring's access to the data, in which the simulator spends much of its time.
ring_store_parts = static_library(
  'ring_store_parts',
  files(
    '../src/peers/store/data_lineage.cc',
    '../src/peers/store/entry_merger.cc',
    '../src/peers/store/foreign_keys.cc',
    '../src/peers/store/frame_merger.cc',
    '../src/peers/store/held_ranges.cc',
    '../src/peers/store/key_indexes.cc',
    '../src/peers/store/key_losses.cc',
    '../src/peers/store/key_states.cc',
    '../src/peers/store/logged_flush.cc',
    '../src/peers/store/slot_states.cc',
    '../src/peers/store/taken_slots.cc',
  ),
  cpp_pch: dev_pch,
  implicit_include_directories: false,
  dependencies: tested_deps,
  build_by_default: false,
  override_options: long_running,
)

# Only compiled, so that a build with -Dreplication=false stays possible.
without_replication = static_library(
  'without_replication',
  files('../engine/execution/executor.cc', '../src/config/load/config_load.cc'),
  cpp_args: '-DDYNO_NO_REPLICATION',
  implicit_include_directories: false,
  dependencies: config_dep,
  build_by_default: false,
  override_options: unoptimised,
)

runner = find_program('run')

test('models', find_program('../scripts/models'), suite: 'models', priority: 50, timeout: hung_s)

subdir('toy')
subdir('unit')
subdir('linearizability')
subdir('simulator')
subdir('small_world')
subdir('lint')
subdir('integration')
subdir('fuzz')
