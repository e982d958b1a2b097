engine_type_sources += files(
  'graph.cc',
  'graph_index.cc',
  'scalar_quantizer.cc',
  'vector_math.cc',
)
