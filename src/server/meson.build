dyno_server_sources += files(
  'notifications.cc',
  'page_keeper.cc',
  'server.cc',
  'server_clients.cc',
)
