dyno_server_sources += files(
  'control_group.cc',
  'daemon.cc',
  'event_loop.cc',
  'gentle_pace.cc',
  'process_memory.cc',
  'resolver.cc',
  'side_thread.cc',
  'spare_time.cc',
  'systemd.cc',
)
dyno_config_sources += files('blocking_socket.cc', 'tls_stream.cc')
