# Sources of src/network/.
dyno_server_sources += files(
  'client_placement.cc',
  'listener.cc',
  'loop_drivers.cc',
  'network_thread.cc',
  'network_threads.cc',
  'open_files.cc',
)
subdir('loop')
