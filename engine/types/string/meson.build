engine_type_sources += files(
  'sketch.cc',
  'string.cc',
)
subdir('commands')
