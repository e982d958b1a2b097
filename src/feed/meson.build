# Sources of src/feed/.
dyno_server_sources += files(
  'batch_order.cc',
  'capture.cc',
  'change.cc',
  'feed.cc',
  'feed_plan.cc',
  'feed_source.cc',
  'feed_sources.cc',
  'key_commands.cc',
  'slot_digests.cc',
  'write_tap.cc',
)
