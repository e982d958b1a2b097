ring_sources += files(
  'doubt_resolver.cc',
  'lock_order.cc',
  'lock_table.cc',
  'transaction.cc',
)
