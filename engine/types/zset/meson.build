engine_type_sources += files(
  'paged_zset.cc',
  'zset.cc',
  'zset_type.cc',
)
subdir('commands')
