ring_sources += files(
  'entry_log.cc',
  'groups.cc',
  'outcomes.cc',
  'transaction_records.cc',
)
