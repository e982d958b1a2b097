ring_sources += files(
  'election.cc',
  'followers.cc',
  'lease_grant.cc',
  'lease_holder.cc',
  'log_receiver.cc',
  'log_records.cc',
  'rollback_guard.cc',
  'status_poll.cc',
)
