dyno_server_sources += files(
  'command_translator.cc',
  'compressed_source.cc',
  'index_records.cc',
  'known_rdb.cc',
  'node_requests.cc',
  'omissions.cc',
  'plain_file.cc',
  'rdb_convert.cc',
  'rdb_reader.cc',
  'server_link.cc',
  'transfer_context.cc',
)
