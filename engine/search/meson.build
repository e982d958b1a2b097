# Sources of engine/search/. Only they see its libraries.
search_sources = files(
  'cursors.cc',
  'finder.cc',
  'info_reply.cc',
  'part_maker.cc',
  'profile_reply.cc',
  'replies.cc',
  'request.cc',
  'spelling.cc',
)
subdir('schema')
subdir('index')
subdir('query')
subdir('aggregate')
subdir('suggest')
