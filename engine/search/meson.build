# Sources of engine/search/. Only they see its two libraries.
search_sources = files(
  'cursors.cc',
  'finder.cc',
  'info_reply.cc',
  'part_maker.cc',
  'replies.cc',
  'request.cc',
)
subdir('schema')
subdir('index')
subdir('query')
subdir('aggregate')
