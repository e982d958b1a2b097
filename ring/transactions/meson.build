ring_sources += files(
  'atomic_commit.cc',
  'doubt_resolver.cc',
  'lock_order.cc',
  'lock_table.cc',
  'order_run.cc',
  'transaction.cc',
)
