ring_sources += files(
  'catch_up.cc',
  'dirty_keys.cc',
  'draft_cleanup.cc',
  'log_applier.cc',
  'transaction_resolver.cc',
)
