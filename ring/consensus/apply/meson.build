ring_sources += files(
  'catch_up.cc',
  'dirty_keys.cc',
  'intent_cleanup.cc',
  'log_applier.cc',
  'transaction_resolver.cc',
)
