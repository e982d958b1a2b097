dyno_server_sources += files(
  'change_feeds.cc',
  'change_relay.cc',
  'client_news.cc',
  'listener_census.cc',
  'redirect_receiver.cc',
  'redirect_sender.cc',
)
