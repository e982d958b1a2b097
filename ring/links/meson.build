ring_sources += files(
  'accepted_links.cc',
  'handshake.cc',
  'inbound_streams.cc',
  'lane_news.cc',
  'on_demand_links.cc',
  'outbound_streams.cc',
  'own_links.cc',
  'read_ahead.cc',
  'wan_scheduler.cc',
)
