# Sources of src/transfer/.
dyno_server_sources += files(
  'transfers.cc',
)
subdir('formats')
subdir('import')
subdir('export')
