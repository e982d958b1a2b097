dyno_loop_sources = files(
  'blocked_clients.cc',
  'buffer_limits.cc',
  'client_sockets.cc',
  'client_table.cc',
  'disk_waits.cc',
  'durable_replies.cc',
  'forwarded_commands.cc',
  'led_command_times.cc',
  'maintenance.cc',
  'pushes.cc',
  'request_batch.cc',
  'request_rules.cc',
  'request_runner.cc',
  'ring_handoff.cc',
  'run_queue.cc',
  'user_throttle.cc',
)
dyno_server_sources += dyno_loop_sources
