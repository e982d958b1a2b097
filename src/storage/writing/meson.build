dyno_storage_sources += files(
  'append_queue.cc',
  'foreign_flushes.cc',
  'format_identity.cc',
  'frame_queue.cc',
  'group_commit.cc',
  'known_records.cc',
  'missed_writes.cc',
  'record_writer.cc',
  'slot_records.cc',
  'store_rewrite.cc',
)
