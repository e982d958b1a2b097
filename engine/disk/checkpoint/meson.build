engine_sources += files(
  'checkpointer.cc',
  'log_replay.cc',
  'record.cc',
  'write_batch.cc',
  'write_buffer.cc',
)
