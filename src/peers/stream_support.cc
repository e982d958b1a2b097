// SPDX-License-Identifier: Apache-2.0
#include "src/peers/stream_support.h"

#include "protocol/link_messages.h"

namespace dyno {

StreamSupport::StreamSupport(const Topology& topology, NodeIndex self)
    : topology_(topology), releases_(topology.nodes().size()) {
  releases_[self].store(Release::kWith);
  follow(topology);
}

void StreamSupport::follow(const Topology& topology) {
  if (topology.epoch() != 0) is_settled_.store(true);
}

void StreamSupport::greeted(NodeIndex node, uint64_t features) {
  if (is_settled_.load()) return;
  releases_[node].store((features & kKnowsStreams) != 0 ? Release::kWith : Release::kWithout);
  if ((features & kHasStreams) != 0) peer_has_streams_.store(true);
}

bool StreamSupport::is_everywhere() const {
  if (is_settled_.load()) return true;
  for (NodeIndex node = 0; node < releases_.size(); ++node) {
    const Release release = releases_[node].load();
    if (release == Release::kWith || topology_.is_retired(node)) continue;
    if (release == Release::kWithout || !peer_has_streams_.load()) return false;
  }
  return true;
}

std::string StreamSupport::refusal(const View& view, bool has_had_stream) const {
  if (is_settled_.load()) return {};
  const bool has_streams = has_had_stream || peer_has_streams_.load();
  for (NodeIndex node = 0; node < releases_.size(); ++node) {
    const Release release = releases_[node].load();
    if (release == Release::kWith || topology_.is_retired(node)) continue;
    if (!view.nodes[node].is_awaited || (release == Release::kUnknown && has_streams)) continue;
    const std::string address = topology_.node(node).address.text();
    if (release == Release::kWithout) {
      return "ERR streams need a release that knows them on all nodes of the ring: upgrade " +
             address;
    }
    return "TRYAGAIN the ring's first stream needs all nodes to know streams, and " + address +
           " has not been reached yet";
  }
  return {};
}

}  // namespace dyno
