# Sources of src/network/.
dyno_config_sources += files(
  'certificate_names.cc',
  'certificates.cc',
  'tls_stream.cc',
)
dyno_server_sources += files(
  'client.cc',
  'client_line.cc',
  'client_placement.cc',
  'client_registry.cc',
  'event_loop.cc',
  'listener.cc',
  'loop_drivers.cc',
  'network_thread.cc',
  'network_thread_batch.cc',
  'network_thread_clients.cc',
  'network_thread_disk.cc',
  'network_thread_listeners.cc',
  'network_thread_takeover.cc',
  'network_thread_waiters.cc',
  'open_files.cc',
  'resolver.cc',
  'side_thread.cc',
)
