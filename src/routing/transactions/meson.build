dyno_routing_sources += files(
  'composed_commands.cc',
  'composed_moves.cc',
  'cross_owner.cc',
  'lane_transactions.cc',
  'locked_steps.cc',
  'prepared_commands.cc',
  'ring_snapshot.cc',
  'search_steps.cc',
  'step_program.cc',
  'step_workers.cc',
  'transaction_router.cc',
  'whole_database_steps.cc',
)
