engine_sources += files(
  'memory.cc',
  'span.cc',
  'system_pages.cc',
)
