dyno_server_sources += files(
  'command_reporter.cc',
  'housekeeping.cc',
  'notifications.cc',
  'page_keeper.cc',
  'ring_start.cc',
  'server.cc',
  'shared_state.cc',
)
