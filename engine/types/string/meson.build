engine_type_sources += files(
  'sketch.cc',
  'string.cc',
  'string_type.cc',
)
subdir('commands')
