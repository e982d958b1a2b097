# Sources of engine/.
rocksdb_dep = dependency('rocksdb')
engine_sources = files(
  'access_clock.cc',
  'blocking.cc',
  'clock_sweep.cc',
  'cold_gate.cc',
  'command.cc',
  'compactor.cc',
  'context.cc',
  'deadline.cc',
  'entry.cc',
  'error_counts.cc',
  'evictor.cc',
  'executor.cc',
  'executor_locks.cc',
  'executor_waiters.cc',
  'expirer.cc',
  'key_events.cc',
  'keyspace.cc',
  'lost_keys.cc',
  'memory.cc',
  'read_sample.cc',
  'reclaimer.cc',
  'slot_deadlines.cc',
  'slot_draw.cc',
  'slot_lock.cc',
  'span.cc',
  'stats.cc',
  'subcommands.cc',
  'system_clock.cc',
  'table.cc',
  'unreadable_keys.cc',
  'value.cc',
)
subdir('types')
subdir('paging')
subdir('commands')
subdir('replica')
subdir('script')
subdir('disk')
engine_deps = [protocol_dep, threads_dep, xxhash_dep, rocksdb_dep] + lua_deps
dyno_families = static_library(
  'dyno_families',
  engine_type_sources + engine_command_sources,
  cpp_pch: '../scripts/precompiled/engine.h',
  include_directories: root,
  implicit_include_directories: false,
  dependencies: engine_deps,
  override_options: one_by_one,
)
dyno_engine = static_library(
  'dyno_engine',
  engine_sources,
  objects: dyno_families.extract_all_objects(recursive: false),
  cpp_pch: '../scripts/precompiled/engine.h',
  include_directories: root,
  implicit_include_directories: false,
  dependencies: engine_deps,
)
engine_dep = declare_dependency(
  link_with: dyno_engine,
  include_directories: root,
  dependencies: engine_deps,
)
