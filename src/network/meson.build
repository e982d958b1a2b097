# Sources of src/network/.
dyno_server_sources += files(
  'client_placement.cc',
  'listener.cc',
  'loop_drivers.cc',
  'network_thread.cc',
  'network_thread_batch.cc',
  'network_thread_clients.cc',
  'network_thread_disk.cc',
  'network_thread_limits.cc',
  'network_thread_listeners.cc',
  'network_thread_takeover.cc',
  'network_thread_waiters.cc',
  'network_threads.cc',
  'open_files.cc',
)
subdir('loop')
