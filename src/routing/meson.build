dyno_routing_sources = files(
  'blocking_pops.cc',
  'catalog_gate.cc',
  'moved_requests.cc',
  'ordered_writes.cc',
  'pop_recovery.cc',
  'request_router.cc',
  'ring_compactions.cc',
  'ring_gate.cc',
  'stale_reads.cc',
)
subdir('requests')
subdir('scatter')
subdir('transactions')
dyno_server_sources += dyno_routing_sources
