dyno_server_sources += files(
  'channels.cc',
  'client.cc',
  'client_line.cc',
  'client_log.cc',
  'client_pause.cc',
  'client_registry.cc',
  'long_commands.cc',
  'monitors.cc',
  'resends.cc',
  'tracking.cc',
  'user_load.cc',
)
