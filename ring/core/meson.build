ring_sources += files(
  'address_book.cc',
  'document.cc',
  'range_set.cc',
  'request.cc',
  'topology.cc',
  'topology_text.cc',
  'view.cc',
)
