dyno_bench_sources += files(
  'report_html.cc',
  'report_json.cc',
  'report_text.cc',
  'svg_chart.cc',
)
