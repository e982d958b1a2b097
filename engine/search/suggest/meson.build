search_sources += files(
  'commands.cc',
  'dictionary.cc',
  'entry_form.cc',
  'parts.cc',
)
