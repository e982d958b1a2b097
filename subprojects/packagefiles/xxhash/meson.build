project('xxhash', version: '0.8.3', license: 'BSD-2-Clause')

headers_dep = declare_dependency(
  include_directories: include_directories('.', is_system: true),
  # Then there is no library to build. Empty, as the files that define it themselves have it.
  compile_args: '-DXXH_INLINE_ALL=',
)
