search_sources += files(
  'arguments.cc',
  'definition.cc',
  'document.cc',
  'expression.cc',
  'functions.cc',
  'language.cc',
  'value.cc',
)
