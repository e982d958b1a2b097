engine_type_sources += files(
  'geo.cc',
  'geo_arguments.cc',
  'geohash.cc',
  'polygon.cc',
  'zset_algebra.cc',
  'zset_blocking.cc',
  'zset_move.cc',
  'zset_query.cc',
  'zset_range.cc',
  'zset_scores.cc',
)
