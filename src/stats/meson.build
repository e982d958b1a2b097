dyno_server_sources += files(
  'command_stats.cc',
  'hot_keys.cc',
  'latency_events.cc',
  'log.cc',
  'slow_log.cc',
)
