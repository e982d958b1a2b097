dyno_server_sources += files(
  'change_fold.cc',
  'client_pipe.cc',
  'node_feed.cc',
  'rdb_downloads.cc',
  'rdb_export.cc',
  'rdb_saver.cc',
  'rdb_writer.cc',
  'redis_index_writer.cc',
)
