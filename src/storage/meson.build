# Sources of src/storage/.
dyno_storage_sources = files(
  'disk_tier.cc',
  'hint_file.cc',
  'slot_heat.cc',
  'snapshot_part.cc',
  'snapshots.cc',
  'storage.cc',
  'storage_damage.cc',
  'storage_ring.cc',
  'swapped_databases.cc',
  'sync_probe.cc',
)
subdir('host')
subdir('log')
subdir('cold')
subdir('scrub')
dyno_server_sources += dyno_storage_sources
