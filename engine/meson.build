# Sources of engine/.
engine_sources = files()
subdir('base')
subdir('memory')
subdir('keyspace')
subdir('execution')
subdir('types')
subdir('json')
subdir('vectors')
subdir('paging')
subdir('script')
subdir('replica')
subdir('disk')
subdir('commands')
subdir('search')
subdir('maintenance')
engine_deps = [protocol_dep, threads_dep, xxhash_dep, rocksdb_dep, openssl_dep] + lua_deps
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
dyno_search = static_library(
  'dyno_search',
  search_sources,
  cpp_pch: '../scripts/precompiled/engine.h',
  include_directories: root,
  implicit_include_directories: false,
  dependencies: engine_deps + [
    libraries['geos_c'],
    libraries['icui18n'],
    libraries['icuuc'],
    libraries['stemmer'],
    libraries['utf8proc'],
  ],
)
engine_dep = declare_dependency(
  link_with: [dyno_search, dyno_engine],
  include_directories: root,
  dependencies: engine_deps,
)
