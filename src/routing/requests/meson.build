dyno_routing_sources += files(
  'client_replies.cc',
  'client_writers.cc',
  'held_replies.cc',
  'in_flight_requests.cc',
  'merged_replies.cc',
  'request_batcher.cc',
  'route_planner.cc',
  'routed_request.cc',
  'special_commands.cc',
  'stream_read.cc',
)
