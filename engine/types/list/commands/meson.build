engine_type_sources += files(
  'list_blocking.cc',
  'list_commands.cc',
  'list_move.cc',
)
