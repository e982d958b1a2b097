engine_sources += files(
  'clock_sweep.cc',
  'compactor.cc',
  'evictor.cc',
  'expirer.cc',
)
