dyno_writing_sources = files(
  'foreign_flushes.cc',
  'slot_records.cc',
)
dyno_server_sources += dyno_writing_sources
