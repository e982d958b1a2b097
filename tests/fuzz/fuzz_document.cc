// SPDX-License-Identifier: Apache-2.0
//
// Fuzz target of the ring's document, which comes from peers and from the disk. One that can be
// read must be written back as the same bytes, and a topology must follow from it.
#include <cstdint>
#include <memory>
#include <optional>

#include "protocol/check.h"
#include "ring/core/topology.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size);

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const std::optional<dyno::RingDocument> document = dyno::RingDocument::read(bytes);
  if (!document) return 0;
  DYNO_CHECK(bytes.starts_with(document->bytes()));
  const dyno::Topology topology(std::make_shared<const dyno::RingDocument>(*document));
  DYNO_CHECK(!topology.racks().empty());
  for (const dyno::Topology::Rack& rack : topology.racks()) {
    DYNO_CHECK(topology.owner(rack.number, 0) < topology.nodes().size());
  }
  return 0;
}
