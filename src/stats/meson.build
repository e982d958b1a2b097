dyno_server_sources += files(
  'audit_log.cc',
  'command_stats.cc',
  'hot_keys.cc',
  'key_loads.cc',
  'key_sizes.cc',
  'latency_events.cc',
  'log.cc',
  'slow_log.cc',
  'system_log.cc',
)
