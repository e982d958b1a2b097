// SPDX-License-Identifier: Apache-2.0
#include "src/admin/admin_pages.h"

#include <array>
#include <utility>

#include "protocol/json_writer.h"
#include "protocol/number.h"
#include "src/admin/console.h"
#include "src/admin/dynomite_pages.h"
#include "src/admin/metrics.h"
#include "src/commands/info.h"
#include "src/config/config.h"
#include "src/peers/ring_node.h"
#include "src/search/index_keeper.h"

namespace dyno {
namespace {

AdminPage json_page(const std::string& json) {
  return {.type = "application/json", .body = json + "\n"};
}

AdminPage info_page(const PageSources& sources) {
  JsonWriter json(JsonWriter::Layout::kLines);
  add_dynomite_info(sources.dynomite, json.open('{'));
  sources.info.for_each_field([&](std::string_view name, std::string_view value) {
    // It may name a key, and this page is for anyone who reaches the port.
    if (name == "import_error" && !value.empty()) value = "see INFO replication, or the log";
    const std::optional<int64_t> number = parse_int64(value);
    number ? json.add(name, *number) : json.add(name, value);
  });
  return json_page(json.close('}').text());
}

AdminPage metrics_page(const MetricSources& sources, const AdminRequest& request) {
  return {.type = "text/plain; version=0.0.4; charset=utf-8",
          .body = request.is_loading ? loading_metrics_text(sources) : metrics_text(sources)};
}

AdminPage ready_page(const RingNode* ring, const IndexKeeper& indexes) {
  if (ring == nullptr && indexes.is_restoring())
    return {.status = 503, .body = "loads its indexes\n"};
  if (ring == nullptr) return {.body = "ready\n"};
  return {.status = ring->is_ready() ? 200 : 503, .body = ring->standing() + "\n"};
}

AdminPage levels_page(const Config::Ring& ring) {
  return {.body = "Read Consistency: " + std::string(level_name(ring.levels.read.get())) +
                  "\r\nWrite Consistency: " + std::string(level_name(ring.levels.write.get())) +
                  "\r\n"};
}

// "<read|write>/<level>"
AdminPage set_level(ConfigTable& table, std::string_view what) {
  size_t slash = what.find('/');
  std::string_view side = what.substr(0, slash);
  std::string_view level = slash == std::string_view::npos ? "" : what.substr(slash + 1);
  if ((side != "read" && side != "write") || !parse_level(level)) {
    return {
        .status = 400,
        .body =
            "expected /set_consistency/<read|write>/<dc_one|dc_primary|dc_quorum|dc_safe_quorum|"
            "dc_each_safe_quorum>\n"};
  }
  std::array<ConfigTable::Pair, 1> pairs = {
      ConfigTable::Pair{std::string(side) + "-consistency", std::string(level)}};
  if (auto why = table.set(pairs)) return {.status = 400, .body = *why + "\n"};
  return {.body = "OK\n"};
}

AdminPage alone_page() {
  return {.status = 404, .body = "this node is alone: ring.seeds is empty\n"};
}

// RING STATUS for programs: one object per node.
AdminPage ring_json_page(const RingNode& ring) {
  const SharedView view = ring.view();
  const Topology& topology = *view->epoch;
  const std::vector<NodeStatus> statuses = ring.statuses(*view);
  const std::vector<PeerAddress> addresses = addresses_in(*view);
  const std::vector<HeldWrites> backlogs = ring.figure_exchange().backlogs(*view);
  JsonWriter json(JsonWriter::Layout::kLines);
  json.open('[');
  for (NodeIndex index = 0; index < statuses.size(); ++index) {
    if (!topology.is_listed(index)) continue;
    const Topology::Node& node = topology.node(index);
    json.open('{').add("state", statuses[index].state).add("dc", node.dc).add("rack", node.rack);
    json.add("address", addresses[index].text()).name("token");
    node.tokens.empty() ? json.null() : json.value(node.tokens.front());
    json.add("tokens", node.tokens.size());
    json.add("owns_percent", parse_double(topology.owned_percent(index)).value());
    json.add("is_this_node", index == ring.self()).add("behind_slots", backlogs[index].slots);
    json.add("behind_writes", backlogs[index].writes).add("behind_bytes", backlogs[index].bytes);
    json.add_list("remarks", statuses[index].remarks).close('}');
  }
  return json_page(json.close(']').text());
}

AdminPage help_page(bool is_read_only) {
  const std::string reading =
      "/\n/ping\n/healthz\n/readyz\n/info\n/metrics\n/cluster_describe\n/ring\n/ring.json\n"
      "/get_consistency\n";
  if (is_read_only) return {.body = reading + "/state/get_state\n"};
  return {.body = reading +
                  "/set_consistency/<read|write>/<dc_one|dc_primary|dc_quorum|dc_safe_quorum|"
                  "dc_each_safe_quorum>\n"
                  "/state/<get_state|standby|writes_only|resuming|normal>\n"};
}

constexpr std::string_view kSetConsistencyPath = "/set_consistency/";
constexpr std::string_view kStatePath = "/state/";
constexpr std::string_view kGetStatePath = "/state/get_state";

struct StateName {
  std::string_view name;
  NodeState state;
};
// Dynomite's names. In Dynomite, a resuming node answers no reads until it is set to normal.
constexpr StateName kStates[] = {{"standby", NodeState::kStandby},
                                 {"writes_only", NodeState::kWritesOnly},
                                 {"resuming", NodeState::kWritesOnly},
                                 {"normal", NodeState::kNormal}};

AdminPage state_page(const RingNode* ring) {
  NodeState state = ring == nullptr ? NodeState::kNormal : ring->view()->nodes[ring->self()].state;
  return {.body = "State: " + std::string(node_state_name(state)) + "\n"};
}

AdminPage set_state(RingNode* ring, std::string_view what) {
  for (const StateName& each : kStates) {
    if (each.name != what) continue;
    if (ring == nullptr) return alone_page();
    if (ring->is_draining()) return {.status = 503, .body = "the process is about to end\n"};
    ring->wish(each.state);
    return {.body = "OK\n"};
  }
  return {.status = 400,
          .body = "expected /state/<get_state|standby|writes_only|resuming|normal>\n"};
}

}  // namespace

AdminPage admin_page(const PageSources& sources, const AdminRequest& request) {
  const std::string_view path = request.path;
  if (path == "/" && request.wants_html) {
    return {.type = "text/html; charset=utf-8",
            .body = std::string(kConsolePage),
            .headers = {{"Content-Security-Policy", kConsolePolicy}}};
  }
  if (path == "/ping") return {.body = "OK\n"};
  if (path == "/help") return help_page(request.is_read_only);
  if (path == "/healthz") return {.body = "ok\n"};
  if (path == "/metrics") return metrics_page(sources.metrics, request);
  if (request.is_loading) return {.status = 503, .body = "LOADING\n"};
  if (path == "/readyz") return ready_page(sources.ring, sources.index_keeper);
  if (path == "/info" || path == "/") return info_page(sources);
  if (path == "/get_consistency") return levels_page(sources.config.ring);
  if (const auto map = dynomite_token_map(sources.config, sources.ring, path, request.host)) {
    return json_page(*map);
  }
  if (path == "/cluster_describe") {
    if (sources.ring == nullptr) return alone_page();
    const SharedView view = sources.ring->view();
    return json_page(view->epoch->describe_json(addresses_in(*view)));
  }
  if (path == "/ring") {
    if (sources.ring == nullptr) return alone_page();
    const SharedView view = sources.ring->view();
    return {.body =
                view->epoch->describe_status(sources.ring->statuses(*view), addresses_in(*view))};
  }
  if (path == "/ring.json") {
    return sources.ring == nullptr ? alone_page() : ring_json_page(*sources.ring);
  }
  if (path == kGetStatePath) return state_page(sources.ring);
  return {.status = 404, .body = "no such path; /help has them\n"};
}

bool is_changing_path(std::string_view path) {
  return path.starts_with(kSetConsistencyPath) ||
         (path.starts_with(kStatePath) && path != kGetStatePath);
}

AdminPage admin_change(const PageSources& sources, std::string_view path) {
  if (path.starts_with(kStatePath)) return set_state(sources.ring, path.substr(kStatePath.size()));
  return set_level(sources.config_table, path.substr(kSetConsistencyPath.size()));
}

}  // namespace dyno
