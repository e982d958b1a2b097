# The style of the house, the check that the check itself can fail, and the linters.
foreach name : ['tidy', 'tidy_self', 'linters']
  test(name, runner, args: name, suite: 'style', priority: 5, timeout: hung_s)
endforeach
test('clang_tidy', runner, args: ['clang_tidy', '--build', meson.project_build_root()],
     suite: 'style', priority: -100, timeout: 1800, is_parallel: false)
