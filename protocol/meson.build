dyno_protocol = static_library(
  'dyno_protocol',
  'compression.cc',
  'decompressor.cc',
  'glob.cc',
  'json_writer.cc',
  'number.cc',
  'peer_message.cc',
  'quote.cc',
  'redis_version.cc',
  'resp_reply.cc',
  'resp_request.cc',
  'token.cc',
  include_directories: root,
  implicit_include_directories: false,
  dependencies: [xxhash_dep, zstd_dep, libraries['liblz4']],
)
protocol_dep = declare_dependency(link_with: dyno_protocol, include_directories: root, dependencies: xxhash_dep)

commit_dep = declare_dependency(
  link_with: static_library(
    'dyno_commit',
    vcs_tag(command: files('../packaging/commit'), input: 'commit.cc.in', output: 'commit.cc', fallback: 'unknown'),
    include_directories: root,
    implicit_include_directories: false,
    override_options: one_by_one,
  ),
)
