ring_sources += files(
  'absence.cc',
  'address_gossip.cc',
  'admission.cc',
  'clock_fence.cc',
  'clock_vote.cc',
  'failure_detector.cc',
  'full_heartbeat.cc',
  'membership.cc',
  'own_state.cc',
  'peer_reports.cc',
  'primacy.cc',
)
