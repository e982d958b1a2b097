# Sources of src/search/.
dyno_server_sources += files(
  'index_access.cc',
  'index_keeper.cc',
  'index_worker.cc',
  'ring_parts.cc',
)
