engine_type_sources += files(
  'bitfield.cc',
  'bitmap.cc',
  'hyperloglog.cc',
  'increx.cc',
  'lcs.cc',
  'string_commands.cc',
  'value_condition.cc',
)
