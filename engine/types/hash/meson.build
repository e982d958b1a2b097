engine_type_sources += files(
  'field_search.cc',
  'hash.cc',
  'hash_fields.cc',
)
subdir('commands')
