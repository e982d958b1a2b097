engine_type_sources += files(
  'element_expiry.cc',
  'field_options.cc',
  'fieldsets.cc',
  'hash_commands.cc',
  'hash_import.cc',
)
