dyno_storage_sources += files(
  'scrubber.cc',
)
