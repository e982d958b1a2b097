ring_sources += files(
  'on_demand_links.cc',
)
