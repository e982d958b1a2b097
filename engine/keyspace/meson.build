engine_sources += files(
  'access_clock.cc',
  'entry.cc',
  'keyspace.cc',
  'lost_keys.cc',
  'read_sample.cc',
  'reclaimer.cc',
  'slot_deadlines.cc',
  'slot_draw.cc',
  'slot_lock.cc',
  'table.cc',
  'unreadable_keys.cc',
  'value.cc',
)
