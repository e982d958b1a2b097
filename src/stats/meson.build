dyno_server_sources += files(
  'command_stats.cc',
  'latency_events.cc',
  'log.cc',
  'slow_log.cc',
)
