ring_sources += files(
  'groups.cc',
  'raft_log.cc',
  'reply_table.cc',
  'transaction_records.cc',
)
