// SPDX-License-Identifier: Apache-2.0
#include "src/routing/requests/client_writers.h"

#include <algorithm>
#include <vector>

#include "engine/base/system_clock.h"

namespace dyno {

bool is_rack_complete(const View& view, const Topology::Rack& rack, Stamp until) {
  return std::all_of(rack.nodes.begin(), rack.nodes.end(),
                     [&](NodeIndex node) { return view.nodes[node].complete >= until; });
}

bool writes_survive(const View& view, const ClientWriter& writer) {
  const View::NodeView& seen = view.nodes[writer.node];
  if (seen.incarnation == writer.incarnation) return seen.survives >= writer.until;
  return seen.former.incarnation == writer.incarnation && seen.former.survives >= writer.until;
}

void note_lost_writes(const View& view, Client& client) {
  const auto may_be_lost = [&](const ClientWriter& writer) {
    const View::NodeView& seen = view.nodes[writer.node];
    return (is_later_incarnation(seen.incarnation, writer.incarnation) || seen.is_given_up) &&
           !writes_survive(view, writer);
  };
  for (const ClientWriter& writer : client.writers) {
    client.wait_tells_loss |= !writer.is_replicated && may_be_lost(writer);
    client.waitaof_tells_loss |= !writer.is_synced && may_be_lost(writer);
  }
  std::erase_if(client.writers, may_be_lost);
}

void ClientWriters::note(Client& client, NodeIndex node) const {
  if (node == ring_.self()) return;
  const uint32_t incarnation = lane_.incarnation_of(node);
  auto writer = std::ranges::find_if(client.writers, [&](const ClientWriter& each) {
    return each.node == node && each.incarnation == incarnation;
  });
  if (writer == client.writers.end()) {
    // Earlier processes of the node do not pile up.
    note_lost_writes(*ring_.view(), client);
    std::erase_if(client.writers, [&](const ClientWriter& each) {
      return each.node == node && is_everywhere(each);
    });
    writer = client.writers.insert(client.writers.end(), {node, incarnation});
  }
  // No clock that is trusted is further ahead.
  const int64_t now_ms = clock_.now_ms(unix_time_ms());
  writer->until = first_stamp_of(now_ms + HybridClock::kLeadMaxMs + 1);
  writer->is_replicated = writer->is_synced = false;
}

bool ClientWriters::is_linked(const ClientWriter& writer) const {
  return lane_.is_linked(writer.node) && lane_.incarnation_of(writer.node) == writer.incarnation;
}

bool ClientWriters::is_everywhere(const ClientWriter& writer) const {
  const SharedView view = ring_.view();
  if (!writes_survive(*view, writer)) return false;
  const Topology& topology = lane_.topology();
  const auto& racks = topology.dcs()[topology.rack(lane_.replicas().near_rack()).dc_index].racks;
  return std::ranges::all_of(racks, [&](RackNumber rack) {
    return is_rack_complete(*view, topology.rack(rack), writer.until);
  });
}

}  // namespace dyno
