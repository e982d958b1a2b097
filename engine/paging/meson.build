engine_sources += files(
  'draws.cc',
  'page_elements.cc',
  'pager.cc',
  'pager_sweep.cc',
  'reach.cc',
)
