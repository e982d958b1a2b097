engine_type_sources += files(
  'set.cc',
  'set_members.cc',
)
subdir('commands')
