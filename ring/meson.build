ring_sources = files()
subdir('core')
subdir('replication')
subdir('membership')
subdir('repair')
subdir('consensus')
subdir('change')
subdir('transactions')
subdir('coordinator')
subdir('links')
ring_sources += files(
  'lane.cc',
  'steward.cc',
)
dyno_ring = static_library(
  'dyno_ring',
  ring_sources,
  cpp_args: only_lto_args,
  cpp_pch: dev_pch,
  include_directories: root,
  implicit_include_directories: false,
  dependencies: [protocol_dep, xxhash_dep],
)
ring_dep = declare_dependency(link_with: dyno_ring, include_directories: root, dependencies: [protocol_dep])
