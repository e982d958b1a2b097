dyno_storage_sources += files(
  'kept_values.cc',
  'page_store.cc',
  'scratch_space.cc',
  'scratch_values.cc',
  'spill.cc',
  'spill_eviction.cc',
  'spill_readers.cc',
  'value_store.cc',
)
