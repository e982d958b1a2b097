engine_type_sources += files(
  'builder.cc',
  'float_type.cc',
  'packed_value.cc',
  'text_reader.cc',
)
