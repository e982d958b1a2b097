dyno_server_sources += files(
  'copied_keys.cc',
  'ring_gate.cc',
  'ring_gate_block.cc',
  'ring_gate_exec.cc',
  'ring_gate_gather.cc',
  'ring_gate_group.cc',
  'ring_gate_scripts.cc',
  'ring_gate_wait.cc',
  'ring_gate_wide.cc',
)
