dyno_server_sources += files(
  'admin_pages.cc',
  'admin_server.cc',
  'dynomite_pages.cc',
  'http_server.cc',
  'metrics.cc',
)
dyno_server_sources += custom_target(
  'console',
  input: 'console.html',
  output: 'console.cc',
  command: [find_program('python3'), files('console.py'), '@INPUT@', '@OUTPUT@'],
)
