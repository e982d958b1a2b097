engine_type_sources += files(
  'field_options.cc',
  'hash_commands.cc',
  'hash_expiry.cc',
)
