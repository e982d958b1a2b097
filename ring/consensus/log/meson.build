ring_sources += files(
  'entry_log.cc',
  'groups.cc',
  'reply_table.cc',
  'transaction_records.cc',
)
