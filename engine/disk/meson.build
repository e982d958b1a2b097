engine_sources += files(
  'cold_value.cc',
  'log_damage.cc',
  'record.cc',
  'rocks_disk_trial.cc',
  'rocks_journal.cc',
  'rocks_log_file.cc',
  'rocks_options.cc',
  'rocks_store.cc',
  'state_loader.cc',
  'store_damage.cc',
  'string_parts.cc',
  'write_buffer.cc',
)
