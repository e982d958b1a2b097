search_sources += files(
  'hybrid.cc',
  'pipeline.cc',
  'reducer.cc',
)
