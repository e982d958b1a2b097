engine_type_sources += files(
  'field_search.cc',
  'hash.cc',
  'hash_fields.cc',
  'hash_type.cc',
  'timed_elements.cc',
)
subdir('commands')
