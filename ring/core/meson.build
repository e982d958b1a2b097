ring_sources += files(
  'address_book.cc',
  'request.cc',
  'topology.cc',
  'topology_text.cc',
  'view.cc',
)
