engine_type_sources += files(
  'bitmap_type.cc',
  'block.cc',
  'roaring.cc',
  'sparse_bitmap.cc',
)
