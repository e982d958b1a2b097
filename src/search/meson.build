# Sources of src/search/.
dyno_server_sources += files(
  'index_access.cc',
  'index_files.cc',
  'index_keeper.cc',
  'index_saver.cc',
  'index_worker.cc',
  'record_file.cc',
  'ring_parts.cc',
  'saved_form.cc',
)
