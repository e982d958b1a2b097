# Replicas in virtual time; scripts/small_world runs any range of seeds.
small_world = executable(
  'small_world',
  'main.cc',
  'repair.cc',
  'world.cc',
  include_directories: root,
  implicit_include_directories: false,
  dependencies: engine_dep,
  build_by_default: false,
  override_options: long_running,
  link_args: without_lto,
)
test('small_world', small_world, args: ['--seeds', '1..800'], suite: ['unit', 'world'], timeout: hung_s)
# Checks that a broken rule is noticed. Each run stops at the first seed that shows it.
foreach fault : [
  'actor-reuse', 'dead-origin-dropped', 'digest-without-deadlines', 'eviction-deletes-now',
  'expire-relative', 'fixed-grace', 'frontier-offset', 'no-dedupe', 'no-generations',
  'no-stamp-raise', 'observed-by-winner', 'positions-of-all', 'spop-as-command', 'state-pushed',
  'whole-key-wins',
]
  test('small_world_' + fault, small_world, args: ['--seeds', '1..20000', '--fault', fault],
       suite: ['unit', 'world'], timeout: hung_s)
endforeach

# Histories of replicas by seed, for longer runs than the tests'.
executable(
  'replica_storm',
  'replica_storm.cc',
  include_directories: root,
  implicit_include_directories: false,
  dependencies: engine_dep,
  build_by_default: false,
  override_options: ['b_lto=false'],
  link_args: without_lto,
)
