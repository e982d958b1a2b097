dyno_routing_sources += files(
  'cluster_wide_commands.cc',
  'copied_keys.cc',
  'keyspace_info.cc',
  'replica_waits.cc',
  'ring_cursor.cc',
  'ring_hot_keys.cc',
  'ring_searches.cc',
  'scatter_gather.cc',
  'split_command.cc',
)
