engine_type_sources += files(
  'bloom_type.cc',
  'dump_forms.cc',
  'entry_form.cc',
  'filter.cc',
  'layer_bits.cc',
  'layer_part.cc',
  'parts.cc',
  'shape.cc',
)
