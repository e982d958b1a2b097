ring_sources += files(
  'entry_writer.cc',
  'held_exports.cc',
  'held_publications.cc',
  'leader_state.cc',
  'participant.cc',
  'receipt.cc',
  'shared_logs.cc',
  'write_intent.cc',
)
