project(
  'dyno',
  'cpp',
  version: '0.4.0-dev',
  license: 'Apache-2.0',
  meson_version: '>=1.0',
  default_options: [
    'cpp_std=c++20',
    'warning_level=2',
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
if not cpp.version().version_compare({'gcc': '>=12', 'clang': '>=14'}.get(cpp.get_id(), '<0'))
  error('Dyno needs gcc 12, clang 14 or a later one; found', cpp.get_id(), cpp.version())
endif
if host_machine.system() != 'linux' or cpp.sizeof('void*') != 8
  error('Dyno needs 64-bit Linux; found', host_machine.system(), 'on', host_machine.cpu_family())
endif
add_project_arguments(
  '-DDYNO_VERSION="' + meson.project_version() + '"',
  # gcc 12 sees overlapping copies inside std::string where there are none (-Wrestrict).
  cpp.get_supported_arguments('-Wno-missing-field-initializers', '-Wno-restrict', '-Wshadow', '-Wconversion-null'),
  language: 'cpp',
)
# Code that scripts/optimize has not reached is compiled as without a profile.
if get_option('b_pgo') == 'use'
  add_project_arguments(
    cpp.get_supported_arguments('-fprofile-partial-training', '-Wno-missing-profile'),
    language: 'cpp',
  )
endif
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
tuning_args = cpp.get_supported_arguments('-mstringop-strategy=libcall')
# It also reads two words at once that were just written one by one, which stalls.
if cpp.get_id() == 'gcc'
  tuning_args += '-fno-tree-slp-vectorize'
endif
add_project_arguments(tuning_args, language: 'cpp')
add_project_link_arguments(tuning_args, language: 'cpp')
# gcc spends a tenth of its time on collecting its own garbage. This lets it use 512 MiB before that.
if cpp.get_id() == 'gcc'
  add_project_arguments('--param=ggc-min-heapsize=524288', language: 'cpp')
endif
# Objects that can be linked with and without link-time optimisation: the server with, tests without.
# What no test links is spared the half that tests would need.
only_lto_args = []
if get_option('b_lto') and cpp.get_id() == 'gcc'
  if get_option('tests')
    add_project_arguments('-ffat-lto-objects', language: 'cpp')
    only_lto_args += '-fno-fat-lto-objects'
  endif
  add_project_link_arguments('-flto=auto', language: 'cpp')
endif
# The thread sanitizer does not understand fences. Asio's is of no use here, since one thread alone
# runs its handlers.
if get_option('b_sanitize') == 'thread'
  add_project_arguments('-DBOOST_ASIO_DISABLE_FENCED_BLOCK', language: 'cpp')
  if cpp.get_id() == 'clang'
    add_project_arguments('-D__SANITIZE_THREAD__', language: 'cpp')
  endif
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

# Name, versions, and the Debian package that has it.
allocator = get_option('allocator')
needed = [
  ['boost', ['>=1.81'], 'libboost-dev, or libboost1.81-dev on Debian 12'],
  ['expat', [], 'libexpat1-dev'],
  ['geos_c', [], 'libgeos-dev'],
  ['icui18n', [], 'libicu-dev'],
  ['icuuc', [], 'libicu-dev'],
  ['stemmer', [], 'libstemmer-dev'],
  ['utf8proc', [], 'libutf8proc-dev'],
  # Old versions leave headers out of the signature that S3 wants in it.
  ['libcurl', ['>=7.88'], 'libcurl4-openssl-dev'],
  ['liblz4', [], 'liblz4-dev'],
  ['libzstd', [], 'libzstd-dev'],
  # Only the C++ build of Lua raises errors as exceptions, which run destructors on their way to
  # pcall; the C build jumps over them.
  ['lua5.1-c++', [], 'liblua5.1-0-dev'],
  ['lua5.1-cjson', [], 'lua-cjson-dev'],
  ['openssl', ['>=3.0'], 'libssl-dev'],
  # The store depends on how RocksDB behaves when disks fail, so a new major version is tested first.
  ['rocksdb', ['>=7.8', '<10'], 'librocksdb-dev'],
  ['yaml-0.1', [], 'libyaml-dev'],
]
if allocator != 'system'
  needed += [[allocator, [], 'lib@0@-dev'.format(allocator)]]
endif
libraries = {}
foreach row : needed
  if row[0] in ['geos_c', 'icui18n', 'icuuc', 'lua5.1-cjson', 'mimalloc', 'stemmer', 'utf8proc']
    library = cpp.find_library(row[0], required: false)
  else
    library = dependency(row[0], required: false)
  endif
  found = library.found() ? '' : 'none'
  foreach bound : library.found() ? row[1] : []
    if not library.version().version_compare(bound)
      found = library.version()
    endif
  endforeach
  if found != ''
    error('Dyno needs @0@ (package @1@); found @2@'.format(' '.join([row[0]] + row[1]), row[2], found))
  endif
  libraries += {row[0]: library}
endforeach
threads_dep = dependency('threads')
boost_dep = libraries['boost']
zstd_dep = libraries['libzstd']
# Lua is linked statically, to redirect one of its inner calls (engine/script/lua_string_hash.h).
lua_dep = declare_dependency(
  dependencies: [
    libraries['lua5.1-c++'].partial_dependency(compile_args: true, includes: true),
    cpp.find_library('lua5.1-c++', static: true),
  ],
  link_args: '-Wl,--wrap=_Z12luaS_newlstrP9lua_StatePKcm',
)
lua_deps = [lua_dep, libraries['lua5.1-cjson']]
openssl_dep = libraries['openssl']
rocksdb_dep = libraries['rocksdb']

# These are downloaded, as subprojects/ describes, if the system lacks them.
small = [
  ['xxhash', 'xxhash.h', 'XXH_VERSION_NUMBER >= 800', 'xxhash >=0.8', 'libxxhash-dev'],
  ['toml11', 'toml.hpp', 'TOML11_VERSION_MAJOR * 100 + TOML11_VERSION_MINOR >= 307', 'toml11 >=3.7', 'libtoml11-dev'],
]
if get_option('tests')
  small += [['doctest', 'doctest/doctest.h', 'DOCTEST_VERSION >= 20409', 'doctest >=2.4.9', 'doctest-dev; or set -Dtests=false']]
endif
foreach row : small
  trial = '#include <@0@>\n#if !(@1@)\n#error\n#endif'.format(row[1], row[2])
  is_forced = get_option('wrap_mode') == 'forcefallback' or row[0] in get_option('force_fallback_for')
  # -E: to compile toml11 would take seconds.
  if not is_forced and cpp.compiles(trial, args: '-E', name: row[3])
    library = row[0] == 'xxhash' ? dependency('libxxhash') : declare_dependency()
  else
    wrap = subproject(row[0], required: false)
    if not wrap.found()
      error('Dyno needs @0@ (package @1@); found none, and could not download it'.format(row[3], row[4]))
    endif
    library = wrap.get_variable('headers_dep')
  endif
  libraries += {row[0]: library}
endforeach
xxhash_dep = libraries['xxhash']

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
  dependencies: [commit_dep, protocol_dep, threads_dep, openssl_dep],
  install: true,
)

allocator_deps = allocator == 'system' ? [] : [libraries[allocator]]
allocator_args = allocator == 'jemalloc' ? ['-DDYNO_JEMALLOC'] : []
dyno_server = executable(
  'dyno-server',
  dyno_server_sources,
  cpp_args: allocator_args + only_lto_args,
  cpp_pch: 'scripts/precompiled/server.h',
  include_directories: root,
  implicit_include_directories: false,
  dependencies: [config_dep, ring_dep, threads_dep, boost_dep, libraries['libcurl'], libraries['expat']] + allocator_deps,
  install: true,
)
subdir('packaging')

# Tests are linked without it: nobody measures them. gold links them in a quarter of the time.
without_lto = get_option('dev') ? [] : cpp.get_supported_link_arguments('-fno-lto', '-fuse-ld=gold')
# Last, since the tests run the programs.
if get_option('tests')
  subdir('tests')
endif
