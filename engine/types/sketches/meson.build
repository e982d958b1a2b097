engine_type_sources += files(
  'editor.cc',
  'entry_form.cc',
  'parts.cc',
  'sketch.cc',
)
