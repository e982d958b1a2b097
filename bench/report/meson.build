dyno_bench_sources += files(
  'json_writer.cc',
  'report_html.cc',
  'report_json.cc',
  'report_text.cc',
  'svg_chart.cc',
)
