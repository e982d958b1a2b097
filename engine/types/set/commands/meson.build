engine_type_sources += files(
  'set_algebra.cc',
  'set_commands.cc',
)
