engine_type_sources += files(
  'btree.cc',
  'member_index.cc',
  'packed.cc',
  'page_directory.cc',
  'pages.cc',
  'regex.cc',
)
