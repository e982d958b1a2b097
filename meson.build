project(
  'dyno',
  'cpp',
  version: '0.2.0-dev',
  license: 'Apache-2.0',
  meson_version: '>=1.0',
  default_options: [
    'cpp_std=c++20',
    'warning_level=2',
    'werror=true',
    'buildtype=release',
    'b_ndebug=false',
    'b_staticpic=false',
    # Many files at a time compile faster, since they share most of their templates. They must
    # then not define the same names (tests/lint/tidy.py). -Dunity=off compiles each file by itself.
    'unity=on',
    'unity_size=24',
  ],
)

cpp = meson.get_compiler('cpp')
add_project_arguments(
  '-DDYNO_VERSION="' + meson.project_version() + '"',
  # gcc 12 sees overlapping copies inside std::string where there are none (-Wrestrict).
  cpp.get_supported_arguments('-Wno-missing-field-initializers', '-Wno-restrict', '-Wshadow', '-Wconversion-null'),
  language: 'cpp',
)
# With link-time optimisation it also sees strings of 2^63 bytes there.
add_project_link_arguments(
  cpp.get_supported_link_arguments('-Wno-stringop-overflow'),
  language: 'cpp',
)
# The standard library switches these off for its strings, which gcc forgets in a precompiled header.
if get_option('b_pch') and cpp.get_id() == 'gcc'
  add_project_arguments(
    '-Wno-stringop-overflow', '-Wno-stringop-overread', '-Wno-array-bounds',
    language: 'cpp',
  )
endif
if get_option('b_pch') and cpp.get_id() == 'clang'
  # Without the time stamp, ccache can keep what was compiled with a precompiled header.
  add_project_arguments('-fpch-instantiate-templates', '-Xclang', '-fno-pch-timestamp', language: 'cpp')
endif
# Replicas compute the same on every processor. These are the defaults of x86-64.
if host_machine.cpu_family() != 'x86_64'
  add_project_arguments('-fsigned-char', '-ffp-contract=off', '-Wno-psabi', language: 'cpp')
endif
# gcc clears and copies small structures with `rep`, which is slower than a call of libc.
string_args = cpp.get_supported_arguments('-mstringop-strategy=libcall')
add_project_arguments(string_args, language: 'cpp')
add_project_link_arguments(string_args, language: 'cpp')
# Objects that can be linked with and without link-time optimisation: the server with, tests without.
# What no test links is spared the half that tests would need.
only_lto_args = []
if get_option('b_lto') and cpp.get_id() == 'gcc'
  add_project_arguments('-ffat-lto-objects', language: 'cpp')
  only_lto_args += '-fno-fat-lto-objects'
  add_project_link_arguments('-flto=auto', language: 'cpp')
endif
# The thread sanitizer does not understand fences. Asio's is of no use here, since one thread alone
# runs its handlers.
if get_option('b_sanitize') == 'thread'
  add_project_arguments('-DBOOST_ASIO_DISABLE_FENCED_BLOCK', language: 'cpp')
endif
# Every object of a fuzzing build reports its coverage.
if get_option('fuzz')
  add_project_arguments('-fsanitize=fuzzer-no-link', language: 'cpp')
endif
if get_option('fuzz') or get_option('few_slots')
  add_project_arguments('-DDYNO_FEW_SLOTS', language: 'cpp')
endif
if not get_option('replication')
  add_project_arguments('-DDYNO_NO_REPLICATION', language: 'cpp')
endif
root = include_directories('.')
# The development build compiles each file by itself, so there all targets gain from such a header.
dev_pch = []
if get_option('dev')
  dev_pch = meson.project_source_root() / 'scripts/precompiled/standard.h'
endif
# For files that give the same names to the same parts: those of command families and types.
one_by_one = ['unity=off']

# A dependency that a distribution lacks comes as a wrap in subprojects/.
threads_dep = dependency('threads')
xxhash_dep = dependency('libxxhash')
zstd_dep = dependency('libzstd')
openssl_dep = dependency('openssl')
boost_dep = dependency('boost', version: '>=1.81')

subdir('protocol')
subdir('engine')
subdir('ring')
subdir('src')
subdir('bench')

# At the top of the build directory, where users look for it.
dyno_bench = executable(
  'dyno-bench',
  dyno_bench_sources,
  cpp_args: only_lto_args,
  cpp_pch: 'scripts/precompiled/standard.h',
  include_directories: root,
  implicit_include_directories: false,
  dependencies: [threads_dep, openssl_dep],
)

allocator = get_option('allocator')
allocator_deps = []
allocator_args = []
if allocator == 'jemalloc'
  allocator_deps += dependency('jemalloc')
  allocator_args += '-DDYNO_JEMALLOC'
elif allocator == 'mimalloc'
  allocator_deps += cpp.find_library('mimalloc')
endif

dyno_server = executable(
  'dyno-server',
  dyno_server_sources,
  cpp_args: allocator_args + only_lto_args,
  cpp_pch: 'scripts/precompiled/server.h',
  include_directories: root,
  implicit_include_directories: false,
  dependencies: [config_dep, ring_dep, threads_dep, boost_dep] + allocator_deps,
)

# Tests are linked without it: nobody measures them. gold links them in a quarter of the time.
without_lto = get_option('dev') ? [] : cpp.get_supported_link_arguments('-fno-lto', '-fuse-ld=gold')
# Last, since the tests run the programs.
subdir('tests')
