# What meson install puts beside the two programs.
prefix = get_option('prefix')
paths = {'bindir': prefix / get_option('bindir'), 'sysconfdir': prefix / get_option('sysconfdir')}
completions = get_option('datadir') / 'bash-completion/completions'

configure_file(
  input: 'systemd/dyno.service.in',
  output: 'dyno.service',
  configuration: paths,
  install_dir: 'lib/systemd/system',
)
install_data('systemd/dyno.sysusers', rename: 'dyno.conf', install_dir: 'lib/sysusers.d')
meson.add_install_script(
  'install_config',
  configure_file(input: 'dyno.toml.in', output: 'dyno.toml', configuration: paths),
  paths['sysconfdir'] / 'dyno/dyno.toml',
)
install_data('../scripts/completion/dyno-bench.bash', rename: 'dyno-bench', install_dir: completions)

if meson.is_cross_build()
  message('A cross build has no manual pages and no completion for dyno-server: the programs print their sources.')
  subdir_done()
endif
man1 = get_option('mandir') / 'man1'
custom_target(
  'manual',
  command: [find_program('manual.py'), dyno_server, dyno_bench, paths['sysconfdir'], '@OUTDIR@'],
  output: ['dyno-server.1', 'dyno-bench.1', 'dyno.toml.5', 'dyno-server'],
  depend_files: 'settings.py',
  install: true,
  install_dir: [man1, man1, get_option('mandir') / 'man5', completions],
)
