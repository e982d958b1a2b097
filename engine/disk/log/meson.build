engine_sources += files(
  'log_reader.cc',
  'segment.cc',
  'write_ahead_log.cc',
)
