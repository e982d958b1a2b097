dyno_server_sources += files(
  'command_reporter.cc',
  'data_directory.cc',
  'founder_recall.cc',
  'housekeeping.cc',
  'notifications.cc',
  'page_keeper.cc',
  'resume_watch.cc',
  'ring_founding.cc',
  'ring_start.cc',
  'server.cc',
  'server_ring.cc',
  'shared_state.cc',
)
