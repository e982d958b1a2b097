dyno_server_sources += files(
  'event_relay.cc',
  'figure_exchange.cc',
  'lane_driver.cc',
  'lane_driver_dial.cc',
  'lane_driver_eviction.cc',
  'lane_driver_greetings.cc',
  'ring_node.cc',
)
subdir('links')
subdir('members')
subdir('news')
subdir('serving')
subdir('store')
