ring_sources += files(
  'key_lister.cc',
  'pull_budget.cc',
  'pull_responder.cc',
  'pull_round.cc',
  'pull_throttle.cc',
  'slot_chunks.cc',
  'slot_comparer.cc',
  'state_pieces.cc',
  'state_puller.cc',
)
