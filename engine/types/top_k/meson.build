engine_type_sources += files(
  'heavy_keeper.cc',
  'top_k_type.cc',
)
