// SPDX-License-Identifier: Apache-2.0
#include "src/admin/console_data.h"

#include <algorithm>
#include <set>
#include <vector>

#include "engine/base/system_clock.h"
#include "protocol/json_writer.h"
#include "protocol/words.h"
#include "ring/change/change_text.h"
#include "ring/change/layout.h"
#include "src/admin/outages.h"
#include "src/config/config.h"
#include "src/config/setup_review.h"
#include "src/peers/ring_node.h"

namespace dyno {
namespace {

void add_task(const ReportedTask& task, JsonWriter& json) {
  json.open('{').add("what", task.what).add("phase", task.phase);
  json.add("done", task.done).add("total", task.total).add("seconds_left", task.seconds_left);
  json.add("keys_per_second", task.keys_per_second).add("bytes_per_second", task.bytes_per_second);
  json.add_list("waits_for", task.waits_for).close('}');
}

// `silence` is why the node tells no figures; empty if it should.
void add_report(const RingRecord& record, NodeIndex node, std::string_view silence,
                JsonWriter& json) {
  const auto heard = record.reports.find(node);
  NodeReport report;
  const bool is_known = heard != record.reports.end() && read_body(heard->second.body, &report);
  if (silence.empty() && (!is_known || monotonic_us() - heard->second.at_us > record.fresh_us)) {
    silence = "silent";
  }
  // A node does not know that it was cut off.
  json.add("since_ms",
           std::max(silence.empty() ? report.state_since_ms : 0, record.events.changed_ms(node)));
  if (is_known) json.add("version", report.version).add("commit", report.commit);
  if (!silence.empty()) {
    json.add("missing", silence);
    return;
  }
  json.add("started_ms", report.started_ms).add("disk_error", report.disk_error);
  json.name("figures").open('{');
  for (const NamedFigure& figure : report.figures) json.add(figure.name, figure.value);
  json.close('}').name("tasks").open('[');
  for (const ReportedTask& task : report.tasks) add_task(task, json);
  json.close(']');
}

void add_ranges(std::string_view name, const RangeSet& ranges, JsonWriter& json) {
  json.name(name).open('[');
  for (const TokenRange& range : ranges) {
    json.open('[').value(range.first).value(range.last).close(']');
  }
  json.close(']');
}

void add_ring_nodes(const RingNode& ring, const RingRecord& record, JsonWriter& json) {
  const SharedView view = ring.view();
  const std::vector<HeldWrites> backlogs = ring.figure_exchange().backlogs(*view);
  const Topology& topology = *view->epoch;
  const Layout target = target_layout(topology.document());
  for (NodeIndex index = 0; index < view->nodes.size(); ++index) {
    if (!topology.is_listed(index)) continue;
    const Topology::Node& node = topology.node(index);
    const View::NodeView& seen = view->nodes[index];
    json.open('{').add("number", index).add("dc", node.dc).add("rack", node.rack);
    const PeerAddress& address = (*view->addresses)[index].dialed.front();
    json.add("address", address.text()).add("role", role_text(topology.member(index)));
    if (topology.member(index).role == Role::kSpare) {
      json.add("command_to_add", command_to_add(topology, index, address));
    }
    json.add("state", node_state_name(seen.state)).add_list("warnings", warnings_about(seen));
    json.add("round_trip_us", seen.round_trip_us);
    add_ranges("ranges", node.ranges, json);
    add_ranges("next_ranges", target[index], json);
    add_ranges("gained_ranges", without(target[index], node.ranges), json);
    json.name("behind").open('{').add("writes", backlogs[index].writes);
    json.add("bytes", backlogs[index].bytes).add("slots", backlogs[index].slots).close('}');
    const bool is_down = seen.state == NodeState::kDown;
    add_report(record, index, is_down ? "down" : "", json);
    json.close('}');
  }
}

void add_group_rows(const RingNode& ring, JsonWriter& json) {
  json.name("groups").open('[');
  for (const GroupReport& group : ring.groups(*ring.view())) {
    json.open('{').add("dc", group.dc).add("token", group.first_token).add("tokens", group.tokens);
    if (group.leader != kNoNode)
      json.add("leader", group.leader).add("elected_ms", group.elected_ms);
    json.add("is_stalled", group.is_stalled()).add("elections", group.elections);
    json.name("followers").open('[');
    for (const GroupReport::Follower& each : group.followers) {
      json.open('{').add("node", each.node).add("lag", each.lag).close('}');
    }
    json.close(']').close('}');
  }
  json.close(']');
}

void add_events(const EventLog& log, const std::vector<PeerAddress>& addresses, JsonWriter& json) {
  constexpr size_t kShownMax = 300;
  json.name("events").open('[');
  const std::deque<EventLog::Event>& events = log.events();
  for (size_t i = events.size() - std::min(events.size(), kShownMax); i < events.size(); ++i) {
    const EventLog::Event& event = events[i];
    json.open('{').add("at_ms", event.at_ms).add("kind", event.kind).add("detail", event.detail);
    if (event.node != kNoNode) json.add("node", event.node);
    if (event.node < addresses.size()) json.add("address", addresses[event.node].text());
    json.close('}');
  }
  json.close(']');
}

// The latest steps are left out until the nodes that answer have all delivered them.
int64_t complete_until_s(const RingRecord& record) {
  const int64_t now_s = unix_time_ms() / 1000;
  const int64_t overdue_s = now_s - History::kStepS - record.fresh_us / 1'000'000;
  int64_t until_s = now_s;
  for (const auto& [node, heard] : record.reports) {
    const int64_t newest_s = record.history.newest_s(node);
    if (newest_s >= overdue_s) until_s = std::min(until_s, newest_s);
  }
  return until_s;
}

// Of one node, or of all that are listed or have points.
void add_outages(const RingRecord& record, std::optional<NodeIndex> only, JsonWriter& json) {
  std::set<NodeIndex> nodes;
  for (const auto& [node, state] : record.events.ring().states) nodes.insert(node);
  for (const auto& [node, points] : record.history.all()) nodes.insert(node);
  json.name("outages").open('[');
  for (const NodeIndex node : nodes) {
    if (only.value_or(node) != node) continue;
    for (const Outage& outage : outages_of(node, record.history, record.events, unix_time_ms())) {
      json.open('{').add("from_ms", outage.from_ms).add("to_ms", outage.to_ms).close('}');
    }
  }
  json.close(']');
}

}  // namespace

std::string overview_json(const Config& config, const RingNode* ring, const RingRecord& record) {
  JsonWriter json;
  json.open('{').add("now_ms", unix_time_ms()).add("is_ring", ring != nullptr);
  json.add("self", ring == nullptr ? 0 : ring->self()).name("nodes").open('[');
  if (ring != nullptr) {
    add_ring_nodes(*ring, record, json);
  } else {
    json.open('{').add("number", 0).add("state", "NORMAL");
    add_report(record, 0, "", json);
    json.close('}');
  }
  json.close(']');
  if (ring != nullptr) {
    const SharedLevels& levels = config.ring.levels;
    add_group_rows(*ring, json);
    json.add("cluster", ring->identity().cluster).add("slots", kSlotCount);
    json.add("read_level", to_lower(level_name(levels.read.get())));
    json.add("write_level", to_lower(level_name(levels.write.get())));
  }
  json.name("review").open('{');
  for (const SetupFinding& finding : all_setup_findings()) json.add(finding.name, finding.text);
  json.close('}');
  add_events(record.events, ring == nullptr ? std::vector<PeerAddress>() : ring->addresses(), json);
  return json.close('}').text();
}

std::string history_json(const RingRecord& record, std::optional<NodeIndex> node) {
  std::vector<History::Point> points;
  if (node) {
    points.assign(record.history.of(*node).begin(), record.history.of(*node).end());
  } else {
    points = record.history.totals();
    const int64_t until_s = complete_until_s(record);
    std::erase_if(points, [&](const History::Point& point) { return point.at_s > until_s; });
  }
  JsonWriter json;
  json.open('{').add("step_s", History::kStepS);
  add_outages(record, node, json);
  json.name("at_s").open('[');
  for (const History::Point& point : points) json.value(point.at_s);
  json.close(']');
  for (size_t i = 0; i < std::size(kSeries); ++i) {
    json.name(kSeries[i].figure).open('[');
    for (const History::Point& point : points) json.value(double{point.values[i]});
    json.close(']');
  }
  return json.close('}').text();
}

}  // namespace dyno
