ring_sources += files(
  'absence.cc',
  'clock_vote.cc',
  'failure_detector.cc',
)
