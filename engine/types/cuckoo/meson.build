engine_type_sources += files(
  'cuckoo_filter.cc',
  'cuckoo_type.cc',
)
