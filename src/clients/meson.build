dyno_server_sources += files(
  'channels.cc',
  'client.cc',
  'client_line.cc',
  'client_registry.cc',
  'monitors.cc',
  'tracking.cc',
)
