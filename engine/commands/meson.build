engine_command_sources = files(
  'cold_gate.cc',
  'collection_limit.cc',
  'command_reach.cc',
  'dump_commands.cc',
  'expiry.cc',
  'function_commands.cc',
  'function_dump.cc',
  'generic.cc',
  'scan.cc',
  'script_commands.cc',
  'sort.cc',
  'transaction.cc',
)
