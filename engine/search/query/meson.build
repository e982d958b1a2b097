search_sources += files(
  'explain.cc',
  'highlight.cc',
  'matcher.cc',
  'part.cc',
  'proximity.cc',
  'query.cc',
)
