engine_type_sources += files(
  'paged_zset.cc',
  'zset.cc',
)
subdir('commands')
