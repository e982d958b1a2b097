# Sources of src/storage/.
dyno_server_sources += files(
  'hint_file.cc',
  'kept_values.cc',
  'page_store.cc',
  'scratch_space.cc',
  'scratch_values.cc',
  'slot_heat.cc',
  'snapshots.cc',
  'spill.cc',
  'spill_eviction.cc',
  'spill_readers.cc',
  'storage.cc',
  'sync_waiters.cc',
  'value_store.cc',
  'warm_up.cc',
  'write_log.cc',
  'write_log_recovery.cc',
)
