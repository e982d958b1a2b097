toy_type = static_library(
  'toy_type',
  'toy_type.cc',
  cpp_pch: dev_pch,
  implicit_include_directories: false,
  dependencies: engine_dep,
  build_by_default: false,
  override_options: unoptimised,
)

# The server's own objects, and the toy. With link-time optimisation that would take minutes.
if get_option('dev')
  toy_server = executable(
    'toy-server',
    'toy_registration.cc',
    objects: dyno_server.extract_all_objects(recursive: false),
    link_with: toy_type,
    implicit_include_directories: false,
    dependencies: [config_dep, ring_dep, threads_dep, boost_dep] + allocator_deps,
    build_by_default: false,
  )
  test(
    'ring_toy_type',
    runner,
    args: ['ring_toy_type', '--server', toy_server.full_path()],
    env: ['DYNO_WITHOUT_TOY=' + dyno_server.full_path()],
    depends: [toy_server, dyno_server],
    suite: 'process',
    timeout: 2 * hung_s,
  )
endif
