engine_type_sources += files(
  'aggregate.cc',
  'array.cc',
  'array_type.cc',
  'grep.cc',
  'rdb_form.cc',
)
