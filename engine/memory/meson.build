engine_sources += files(
  'memory.cc',
  'span.cc',
)
