ring_sources += files(
  'bootstrap.cc',
  'completeness.cc',
  'data_claims.cc',
  'data_status.cc',
  'former_replicas.cc',
  'frontier.cc',
  'gaps.cc',
)
