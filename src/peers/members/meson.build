dyno_server_sources += files(
  'catalog_keeper.cc',
  'change_tasks.cc',
  'clock_guard.cc',
  'cluster_map.cc',
  'epoch_log.cc',
  'group_reports.cc',
  'join_request.cc',
  'pull_tasks.cc',
  'ring_backlog.cc',
  'ring_tasks.cc',
)
