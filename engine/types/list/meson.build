engine_type_sources += files(
  'list.cc',
  'list_layout.cc',
  'list_nodes.cc',
  'list_reply.cc',
  'list_type.cc',
  'listpack_size.cc',
)
subdir('commands')
