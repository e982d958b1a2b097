# Sources of src/backup/.
dyno_server_sources += files(
  'backup_source.cc',
  'backups.cc',
  'block_cipher.cc',
  'bucket.cc',
  'bucket_chains.cc',
  'chain.cc',
  'chain_upload.cc',
  'chain_writer.cc',
  'command_stream.cc',
  'replica_feed.cc',
  'replica_feeds.cc',
  'restore_point.cc',
  'retention.cc',
  's3_access.cc',
  'staging.cc',
  'xml_fields.cc',
)
