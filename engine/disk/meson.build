subdir('log')
engine_sources += files(
  'cold_value.cc',
  'state_loader.cc',
  'string_parts.cc',
)
subdir('checkpoint')
subdir('store')
