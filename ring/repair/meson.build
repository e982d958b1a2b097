ring_sources += files(
  'anti_entropy.cc',
  'anti_entropy_answers.cc',
  'anti_entropy_steps.cc',
  'bootstrap.cc',
  'completeness.cc',
  'former_replicas.cc',
  'frontier.cc',
  'gaps.cc',
  'restoration.cc',
)
