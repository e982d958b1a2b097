engine_type_sources += files(
  'commands.cc',
  'entry_form.cc',
  'filter.cc',
  'parts.cc',
  'quantization.cc',
  'rdb_form.cc',
  'rows.cc',
  'vector_set.cc',
)
