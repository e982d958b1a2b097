engine_sources += files(
  'delta.cc',
  'delta_fold.cc',
  'delta_read.cc',
  'delta_text.cc',
  'fact_order.cc',
  'flush_map.cc',
  'fold_slices.cc',
  'frame_cut.cc',
  'stamp.cc',
)
