# Sources of src/storage/.
dyno_storage_sources = files(
  'disk_tier.cc',
  'hint_file.cc',
  'kept_values.cc',
  'old_entries.cc',
  'page_store.cc',
  'scratch_space.cc',
  'scratch_values.cc',
  'scrubber.cc',
  'slot_heat.cc',
  'snapshot_part.cc',
  'snapshots.cc',
  'spill.cc',
  'spill_eviction.cc',
  'spill_readers.cc',
  'storage.cc',
  'storage_damage.cc',
  'storage_ring.cc',
  'swapped_databases.cc',
  'sync_waiters.cc',
  'value_store.cc',
  'warm_up.cc',
  'write_log.cc',
)
subdir('writing')
dyno_server_sources += dyno_storage_sources + files('memory_budget.cc')
