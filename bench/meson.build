# Sources of bench/: the load tool.
dyno_bench_sources = files(
  'compare.cc',
  'load_run.cc',
  'main.cc',
  'session.cc',
)
subdir('load')
subdir('report')
