dyno_loop_sources = files(
  'forwarded_commands.cc',
)
dyno_server_sources += dyno_loop_sources
