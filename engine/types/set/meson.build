engine_type_sources += files(
  'set.cc',
  'set_members.cc',
  'set_type.cc',
)
subdir('commands')
