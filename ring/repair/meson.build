ring_sources += files(
  'anti_entropy.cc',
  'range_fill.cc',
  'repair_exchange.cc',
  'repair_scheduler.cc',
  'restoration.cc',
  'stale_data_purge.cc',
)
subdir('completeness')
subdir('pull')
