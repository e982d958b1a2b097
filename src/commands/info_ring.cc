// SPDX-License-Identifier: Apache-2.0
//
// INFO ring: what this node knows of other nodes, what it keeps for them, and conflicts between
// replicas.
#include <algorithm>
#include <set>

#include "engine/base/system_clock.h"
#include "engine/types/data_type.h"
#include "src/commands/info_section.h"
#include "src/peers/members/catalog_keeper.h"
#include "src/peers/ring_node.h"
#include "src/routing/scatter/scatter_gather.h"

namespace dyno {
namespace {

// Writes that lost to concurrent ones, by the type of their key.
void add_conflicts(Replica& replica, Section* s) {
  Replica::Counts& counts = replica.counts();
  int64_t conflicts = counts.type_conflicts.load();
  for (const auto& count : counts.conflicts) conflicts += count.load();
  s->add("ring_conflicts", conflicts);
  for (const DataType* type : all_types()) {
    std::string name("ring_conflicts_");
    name.append(is_added(type->type) ? type->group : type->name);
    s->add(name, counts.conflicts[static_cast<size_t>(type->type)].load());
  }
  s->add("ring_conflicts_type", counts.type_conflicts.load());
}

// In the order of Role.
constexpr std::string_view kRoleNames[] = {"spare", "active",  "leaving",
                                           "left",  "removed", "departed"};

void add_nodes(const Topology& topology, const View& view, Section* s) {
  int64_t nodes_up = 0;
  int64_t nodes_normal = 0;
  size_t nodes = 0;
  for (NodeIndex node = 0; node < view.nodes.size(); ++node) {
    if (!topology.is_listed(node)) continue;
    ++nodes;
    nodes_up += view.nodes[node].state != NodeState::kDown;
    nodes_normal += view.nodes[node].state == NodeState::kNormal;
  }
  std::set<uint16_t> dcs;
  for (const Topology::Rack& rack : topology.racks()) dcs.insert(rack.dc_index);
  s->add("ring_nodes", nodes);
  s->add("ring_nodes_up", nodes_up);
  s->add("ring_nodes_normal", nodes_normal);
  s->add("ring_racks", topology.racks().size());
  s->add("ring_data_centers", dcs.size());
}

// For which of its keys this node runs requests at DC_PRIMARY.
std::string_view primary_role(const Topology& topology, NodeIndex self, const View& view) {
  if (view.is_primary_of_own) return "all";
  // Primaries change only where the range of some node begins.
  for (const Topology::Node& node : topology.nodes()) {
    for (const TokenRange& range : node.ranges) {
      if (view.is_settled_primary(topology, self, range.first)) return "some";
    }
  }
  return "none";
}

void add_group_fields(const RingNode& ring, const View& view, Section* s) {
  const std::vector<GroupReport> groups = ring.groups(view);
  s->add("ring_groups", groups.size());
  s->add("ring_groups_led", std::ranges::count(groups, ring.self(), &GroupReport::leader));
  s->add("ring_groups_without_leader", std::ranges::count_if(groups, &GroupReport::is_stalled));
  s->add("ring_elections_won", view.leaders->elections);
  s->add("ring_read_leases", std::ranges::count_if(view.leaders->by_group, [](const auto& group) {
           return group.read_lease != nullptr && group.read_lease->is_held();
         }));
  s->add("ring_log_bytes", view.leaders->log_bytes);
  s->add("ring_log_entries_undone", view.leaders->undone);
  s->add("ring_open_transactions", view.leaders->open_transactions);
}

void add_catalog(const CatalogKeeper* keeper, Section* s) {
  s->add("ring_scope", keeper == nullptr ? "node" : "ring");
  if (keeper == nullptr) return;
  s->add("ring_catalog_entries", keeper->figures().entries.load());
  s->add("ring_catalog_nodes_behind", keeper->figures().lagging.load());
  s->add("ring_catalog_nodes_outside", keeper->figures().outsiders.load());
}

void add_hints(const LaneFigures& figures, Section* s) {
  LaneFigures::Peer hints;
  for (const LaneFigures::Peer& peer : figures.peers) {
    hints.unacked_writes += peer.unacked_writes;
    hints.unacked_bytes += peer.unacked_bytes;
    hints.disk_bytes += peer.disk_bytes;
    hints.dirty_slots += peer.dirty_slots;
  }
  s->add("ring_hint_writes", hints.unacked_writes);
  s->add("ring_hint_bytes", hints.unacked_bytes);
  s->add("ring_hint_disk_bytes", hints.disk_bytes);
  s->add("ring_hint_slots", hints.dirty_slots);
}

void add_transactions(NodeLocks& locks, Section* s) {
  const TransactionCounts& counts = locks.counts();
  s->add("ring_cross_owner_commands", counts.begun.load());
  s->add("ring_cross_owner_running", counts.running.load());
  s->add("ring_cross_owner_round_trips", counts.round_trips.load());
  s->add("ring_cross_owner_retries", counts.retries.load());
  s->add("ring_cross_owner_restarts", counts.restarts.load());
  s->add("ring_cross_owner_unknown", counts.unknown.load());
  s->add("ring_cross_owner_resolved", counts.resolved.load());
  const LockTable::Counts table = locks.table().counts();
  s->add("ring_lock_holders", table.holders);
  s->add("ring_lock_waits", table.waits);
  s->add("ring_lock_commands_held_up", table.held_up);
  s->add("ring_locks_expired", table.expired);
}

void add_repairs(const AntiEntropyCounts& counts, Section* s) {
  s->add("ring_repairs", counts.pulls);
  s->add("ring_repairs_aborted", counts.aborted);
  s->add("ring_repair_slots", counts.slots_differed);
  s->add("ring_repair_slots_busy", counts.slots_busy);
  s->add("ring_repair_keys", counts.keys_pulled);
  s->add("ring_repair_bytes", counts.bytes_pulled);
}

}  // namespace

void add_ring(RingNode& ring, std::string* text) {
  Section s(text, "Ring");
  const SharedView view = ring.view();
  const Topology& topology = *view->epoch;
  const Topology::Node& own = topology.node(ring.self());
  LaneFigures figures = ring.figures();
  s.add("ring_state", node_state_name(view->nodes[ring.self()].state));
  s.add("ring_primary", primary_role(topology, ring.self(), *view));
  s.add("ring_machine_clock_ahead_ms", machine_ahead_ms());
  s.add("ring_cluster", ring.identity().cluster);
  s.add("ring_dc", own.dc);
  s.add("ring_rack", own.rack);
  s.add("ring_address", ring.addresses()[ring.self()].text());
  s.add("ring_incarnation", ring.identity().incarnation);
  s.add("ring_node", topology.member(ring.self()).name);
  s.add("ring_role", kRoleNames[static_cast<size_t>(topology.member(ring.self()).role)]);
  s.add("ring_epoch", topology.epoch());
  s.add("ring_phase", phase_name(topology.phase()));
  add_catalog(ring.catalog(), &s);
  add_nodes(topology, *view, &s);
  add_group_fields(ring, *view, &s);
  add_hints(figures, &s);
  s.add("ring_requests_waiting", figures.unanswered);
  s.add("ring_pending_bytes", figures.pending_bytes);
  s.add("ring_requests_forwarded", figures.counts.forwarded);
  s.add("ring_batches_forwarded", figures.counts.batches);
  s.add("ring_requests_split", ScatterGather::split_commands());
  s.add("ring_requests_failed_over", figures.counts.failed_over);
  s.add("ring_requests_queued", figures.counts.queued);
  s.add("ring_requests_refused", figures.counts.refused);
  s.add("ring_requests_unknown", figures.counts.unknown);
  s.add("ring_reads_compared", figures.counts.compared);
  s.add("ring_read_repairs", figures.counts.states_merged + figures.counts.parts_merged);
  s.add("ring_read_repairs_awaited", figures.counts.awaited);
  s.add("ring_fetches_dropped", figures.counts.left_lacking);
  s.add("ring_read_repairs_declined", figures.counts.declined);
  s.add("ring_key_histories", ring.replica().history_count());
  s.add("ring_gateway_writes", figures.gateways.frames);
  s.add("ring_gateway_copies", figures.gateways.copies);
  s.add("ring_gateways_left", figures.gateways.left);
  s.add("ring_wan_bytes", figures.wan.bytes);
  s.add("ring_wan_bytes_uncompressed", figures.wan.bytes_whole);
  s.add("ring_wan_waits", figures.wan.waits);
  s.add("ring_links_missing", figures.missing_links);
  s.add("ring_links_closed", figures.closed_links);
  s.add("ring_writes_rejected", figures.refused_frames);
  s.add("ring_own_writes_rejected", figures.own_refused_frames);
  s.add("ring_marks_ahead", ring.marks_ahead());
  s.add("ring_long_commands", figures.long_commands);
  s.add("ring_blocked_here_for_others", figures.blocked_runs);
  s.add("ring_watched_here_for_others", ring.held_watches().size());
  s.add("ring_requests_await_disk", figures.parked_runs);
  s.add("ring_messages_awaited_disk", figures.held_messages);
  s.add("ring_messages_held_bytes", figures.held_bytes);
  add_transactions(ring.locks(), &s);
  add_repairs(ring.repairs(), &s);
  add_conflicts(ring.replica(), &s);
  s.add("ring_old_data_dropped", ring.drops());
  Replica::Counts& counts = ring.replica().counts();
  s.add("ring_tombstones", counts.tombstones());
  s.add("ring_tombstone_bytes", counts.tombstone_bytes.load());
  s.add("ring_facts_applied", counts.applied_facts.load());
  s.add("ring_counts_as_rack", ring.replica().has_lease(ring.replica().clock().last()) ? 1 : 0);
  s.add("ring_full_counters", counts.full_counters.load());
}

}  // namespace dyno
