ring_sources += files(
  'commit_wait.cc',
  'entry_writer.cc',
  'held_exports.cc',
  'held_publications.cc',
  'leader_state.cc',
  'participant.cc',
  'shared_logs.cc',
  'write_intent.cc',
)
