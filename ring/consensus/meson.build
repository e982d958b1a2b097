ring_sources += files(
  'consensus.cc',
  'group_member.cc',
)
subdir('log')
subdir('raft')
subdir('proposals')
subdir('apply')
