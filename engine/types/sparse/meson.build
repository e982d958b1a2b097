engine_type_sources += files(
  'cell_key.cc',
  'cell_parts.cc',
  'cells.cc',
  'word_trie.cc',
)
