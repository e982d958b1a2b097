# Sources of src/. Those that the configuration's tests also need are a library of their own.
dyno_config_sources = files()
dyno_server_sources = files(
  'admin_pages.cc',
  'admin_server.cc',
  'channels.cc',
  'command_stats.cc',
  'control_group.cc',
  'delta_dump.cc',
  'latency_events.cc',
  'log.cc',
  'main.cc',
  'metrics.cc',
  'monitors.cc',
  'notifications.cc',
  'page_keeper.cc',
  'process_memory.cc',
  'server.cc',
  'server_clients.cc',
  'slow_log.cc',
  'tracking.cc',
)
dyno_server_sources += custom_target(
  'console',
  input: 'console.html',
  output: 'console.cc',
  command: [find_program('python3'), files('console.py'), '@INPUT@', '@OUTPUT@'],
)
subdir('acl')
subdir('commands')
subdir('config')
subdir('network')
subdir('peers')
subdir('storage')
dyno_config = static_library(
  'dyno_config',
  dyno_config_sources,
  include_directories: root,
  implicit_include_directories: false,
  dependencies: [engine_dep, openssl_dep],
)
# Who links it adds a ring: the server's or that of the tests.
config_dep = declare_dependency(
  link_with: dyno_config,
  include_directories: root,
  # Last: of the templates that several objects have, the linker takes the first.
  dependencies: [engine_dep, openssl_dep, declare_dependency(link_with: dyno_config_file)],
)
