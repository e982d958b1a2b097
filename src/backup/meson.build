# Sources of src/backup/.
dyno_server_sources += files(
  'backups.cc',
  'chain.cc',
  'chain_writer.cc',
  'command_stream.cc',
  'replica_feed.cc',
  'replica_feeds.cc',
  'restore_point.cc',
)
