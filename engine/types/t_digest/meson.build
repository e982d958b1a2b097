engine_type_sources += files(
  'centroids.cc',
  'digest_shares.cc',
  't_digest_type.cc',
)
