dyno_server_sources += files(
  'due_compactions.cc',
  'held_watches.cc',
  'kept_places.cc',
  'node_locks.cc',
  'remote_runs.cc',
  'remote_runs_locks.cc',
  'remote_runs_waits.cc',
  'request_text.cc',
  'session_facts.cc',
  'step_expiry.cc',
)
