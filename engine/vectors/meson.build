engine_type_sources += files(
  'graph.cc',
  'graph_index.cc',
  'vector_math.cc',
  'vector_sketch.cc',
)
