# Sources of src/config/.
dyno_config_sources += files(
  'certificate_names.cc',
  'certificates.cc',
  'config.cc',
  'config_checks.cc',
  'config_rows.cc',
  'config_rows_modules.cc',
  'config_rows_redis.cc',
  'config_rows_ring.cc',
  'config_rows_sentinel.cc',
  'config_rows_tls.cc',
  'config_rows_transfer.cc',
  'config_value.cc',
  'listen_address.cc',
  'member_record.cc',
  'peer_secrets.cc',
  'ring_membership.cc',
  'ring_settings.cc',
  'setup_review.cc',
  'toml_text.cc',
  'transfer_values.cc',
)
subdir('foreign')
subdir('load')
# toml11 takes a minute to optimise, and reads one small file.
dyno_config_file = static_library(
  'dyno_config_file',
  'config_file.cc',
  include_directories: root,
  implicit_include_directories: false,
  dependencies: libraries['toml11'],
  override_options: ['b_lto=false', 'optimization=g'],
)
