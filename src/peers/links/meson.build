dyno_server_sources += files(
  'busy_signal.cc',
  'link_authentication.cc',
  'link_encryption.cc',
  'link_proof.cc',
  'peer_link.cc',
)
