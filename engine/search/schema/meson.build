search_sources += files(
  'arguments.cc',
  'chinese.cc',
  'definition.cc',
  'document.cc',
  'expression.cc',
  'functions.cc',
  'geoshape.cc',
  'language.cc',
  'phonetics.cc',
  'value.cc',
)
