engine_sources += files(
  'page_elements.cc',
  'pager.cc',
  'pager_sweep.cc',
)
