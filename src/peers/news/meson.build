dyno_server_sources += files(
  'change_feeds.cc',
  'change_relay.cc',
  'client_news.cc',
  'expiry_announcer.cc',
  'listener_census.cc',
  'publication_receiver.cc',
  'publication_sender.cc',
  'redirect_receiver.cc',
  'redirect_sender.cc',
)
