project('doctest', version: '2.4.11', license: 'MIT')

headers_dep = declare_dependency(
  include_directories: include_directories('.', is_system: true),
)
