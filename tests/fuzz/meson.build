# Fuzz targets are fuzz_NAME.cc; scripts/fuzz builds and runs them with clang. Every build runs each
# on its seeds and past crashers in the folder fuzz_NAME.
fuzz_targets = []
transfer_readers = declare_dependency(
  sources: files(
    '../../src/transfer/import/command_reader.cc',
    '../../src/transfer/formats/command_translator.cc',
    '../../src/transfer/formats/compressed_source.cc',
    '../../src/transfer/formats/rdb_convert.cc',
    '../../src/transfer/formats/rdb_reader.cc',
  ),
  dependencies: engine_dep,
)
foreach name, dep : {
  'rdb_file': transfer_readers, 'aof': transfer_readers,
  'redis_conf': tested_deps, 'dynomite': tested_deps,
  'config': tested_deps, 'resp': protocol_dep, 'commands': engine_dep, 'storm': engine_dep,
  'restore': engine_dep, 'delta': engine_dep, 'merge': engine_dep, 'peer_message': protocol_dep,
  'document': tested_deps, 'json': engine_dep, 'search': engine_dep,
}
  fuzz_name = 'fuzz_' + name
  fuzz = get_option('fuzz')
  fuzz_target = executable(
    fuzz ? fuzz_name : fuzz_name + '_replay',
    fuzz ? [fuzz_name + '.cc'] : [fuzz_name + '.cc', 'fuzz_replay.cc'],
    include_directories: root,
    implicit_include_directories: false,
    dependencies: dep,
    link_args: fuzz ? ['-fsanitize=fuzzer'] : without_lto,
    override_options: fuzz ? ['b_lto=false'] : unoptimised,
    build_by_default: false,
  )
  fuzz_targets += fuzz_target
  if not fuzz
    test(
      fuzz_name,
      fuzz_target,
      args: meson.current_source_dir() / fuzz_name,
      suite: ['unit', 'fuzz'],
      timeout: hung_s,
    )
  endif
endforeach
if get_option('fuzz')
  alias_target('fuzz', fuzz_targets)
endif
