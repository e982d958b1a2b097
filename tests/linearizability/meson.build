# The judge of histories, for the simulator and for rings of real processes: see checker.h.
linearizability_dep = declare_dependency(
  include_directories: root,
  link_with: static_library(
    'linearizability',
    ['checker.cc', 'model.cc', 'reply.cc'],
    include_directories: root,
    implicit_include_directories: false,
    build_by_default: false,
    override_options: long_running,
  ),
)
judge_history = executable(
  'judge_history',
  'main.cc',
  implicit_include_directories: false,
  dependencies: linearizability_dep,
  build_by_default: false,
  override_options: unoptimised,
  link_args: without_lto,
)
checker_test = executable(
  'checker_test',
  'checker_test.cc',
  implicit_include_directories: false,
  link_with: doctest_main,
  dependencies: [linearizability_dep, libraries['doctest']],
  build_by_default: false,
  override_options: unoptimised,
  link_args: without_lto,
)
test('linearizability_checker', checker_test, suite: 'unit', timeout: hung_s)
