# Sources of src/feed/.
dyno_server_sources += files(
  'capture.cc',
  'change.cc',
  'feed.cc',
  'feed_plan.cc',
  'feed_source.cc',
  'feed_sources.cc',
  'key_commands.cc',
  'slot_digests.cc',
  'unit_order.cc',
  'write_tap.cc',
)
