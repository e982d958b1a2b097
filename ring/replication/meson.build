ring_sources += files(
  'gateways.cc',
  'hint_shelf.cc',
  'stream_receiver.cc',
  'stream_sender.cc',
  'streams.cc',
  'wan_budget.cc',
)
