engine_type_sources += files(
  'count_min_type.cc',
  'matrix.cc',
)
