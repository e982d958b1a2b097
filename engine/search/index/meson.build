search_sources += files(
  'backlog.cc',
  'index.cc',
  'indexes.cc',
  'key_reader.cc',
  'live_index.cc',
  'terms.cc',
  'vector_field.cc',
)
