dyno_config_sources += files(
  'acl_roles.cc',
  'config_format.cc',
  'dynomite_tokens.cc',
  'dynomite_translator.cc',
  'florida.cc',
  'redis_conf.cc',
  'redis_listen.cc',
  'redis_names.cc',
  'redis_translator.cc',
  'yaml_pool.cc',
)
