# Sources of src/acl/.
dyno_server_sources += files(
  'absent_commands.cc',
  'acl.cc',
  'acl_log.cc',
  'acl_selector.cc',
  'acl_user.cc',
  'command_audit.cc',
  'command_categories.cc',
  'database_rules.cc',
  'key_specs.cc',
  'secrets.cc',
  'user_files.cc',
)
