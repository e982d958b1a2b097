engine_sources += files(
  'error_counts.cc',
  'stats.cc',
  'system_clock.cc',
)
