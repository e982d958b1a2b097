engine_sources += files(
  'blocking.cc',
  'command.cc',
  'command_names.cc',
  'context.cc',
  'deadline.cc',
  'executor.cc',
  'executor_key_locks.cc',
  'executor_locks.cc',
  'executor_waiters.cc',
  'key_events.cc',
  'named_databases.cc',
  'subcommands.cc',
)
