dyno_storage_sources += files(
  'memory_budget.cc',
  'store_options.cc',
)
