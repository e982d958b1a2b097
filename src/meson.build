# Sources of src/. Those that the configuration's tests also need are a library of their own.
dyno_config_sources = files()
dyno_server_sources = files(
  'client_program.cc',
  'config_check.cc',
  'delta_dump.cc',
  'import_program.cc',
  'main.cc',
  'restore_program.cc',
  'server.cc',
  'server_ring.cc',
)
subdir('os')
subdir('config')
subdir('stats')
subdir('clients')
subdir('acl')
subdir('storage')
subdir('peers')
subdir('routing')
subdir('network')
subdir('feed')
subdir('transfer')
subdir('backup')
subdir('server')
subdir('commands')
subdir('admin')
subdir('search')
dyno_config = static_library(
  'dyno_config',
  dyno_config_sources,
  cpp_pch: dev_pch,
  include_directories: root,
  implicit_include_directories: false,
  dependencies: [engine_dep, openssl_dep, libraries['yaml-0.1']],
)
# Who links it adds a ring: the server's or that of the tests.
config_dep = declare_dependency(
  link_with: dyno_config,
  include_directories: root,
  # Last: of the templates that several objects have, the linker takes the first.
  dependencies: [engine_dep, commit_dep, openssl_dep, declare_dependency(link_with: dyno_config_file)],
)
