dyno_config_sources += files(
  'command_line.cc',
  'config_foreign.cc',
  'config_load.cc',
  'config_typos.cc',
)
