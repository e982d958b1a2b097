# Sources of bench/: the load tool.
dyno_bench_common = files(
  'command_template.cc',
  'compare.cc',
  'connection.cc',
  'control.cc',
  'distribution.cc',
  'duration.cc',
  'endpoint.cc',
  'events.cc',
  'help.cc',
  'histogram.cc',
  'info_delta.cc',
  'json_writer.cc',
  'load_run.cc',
  'option_rows.cc',
  'options.cc',
  'process_meter.cc',
  'progress.cc',
  'read_back.cc',
  'reply_parser.cc',
  'report_html.cc',
  'report_json.cc',
  'report_text.cc',
  'schedule.cc',
  'server_process.cc',
  'session.cc',
  'svg_chart.cc',
  'tally.cc',
  'test_catalog.cc',
  'tls_stream.cc',
  'value_size.cc',
  'verify.cc',
  'worker.cc',
  'worker_clients.cc',
  'workload.cc',
)
dyno_bench_sources = files('main.cc')
dyno_bench_deps = [threads_dep, openssl_dep]
# A library, because the tests link the same objects.
dyno_bench_lib = static_library(
  'dyno_bench',
  dyno_bench_common,
  cpp_pch: '../scripts/precompiled/standard.h',
  include_directories: root,
  implicit_include_directories: false,
  # gcc 12 mistakes "literal" + std::string for an overlapping copy.
  cpp_args: cpp.get_supported_arguments('-Wno-restrict'),
  dependencies: dyno_bench_deps,
)
dyno_bench_dep = declare_dependency(link_with: dyno_bench_lib, dependencies: dyno_bench_deps)
