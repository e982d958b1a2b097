// SPDX-License-Identifier: Apache-2.0
#include "src/admin/dynomite_pages.h"

#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <functional>
#include <utility>
#include <vector>

#include "engine/base/system_clock.h"
#include "src/admin/json_text.h"
#include "src/config/dynomite_tokens.h"
#include "src/config/listen_address.h"
#include "src/peers/ring_node.h"
#include "src/server/server.h"

namespace dyno {
namespace {

using JsonMembers = std::vector<std::pair<std::string_view, std::string>>;

void append_json_item(std::string& items, const std::string& item) {
  items += (items.empty() ? "" : ",") + item;
}

std::string members_text(const JsonMembers& members) {
  std::string text;
  for (const auto& [name, json] : members) append_json_item(text, json_quoted(name) + ":" + json);
  return text;
}

std::string object_of(const JsonMembers& members) {
  return "{" + members_text(members) + "}";
}

class TokenMap {
 public:
  TokenMap(const RingNode& ring, std::string_view host_header)
      : view_(ring.view()), topology_(*view_->epoch), known_(*view_->addresses) {
    const std::string host(host_header);
    auto asked = parse_listen_address(host);
    if (!asked) asked = parse_listen_address(host + ":80");
    // A node that listens everywhere does not know its own address, but whoever asks has used it.
    std::string& own = known_[ring.self()].dialed.front().host;
    if (own != "*" && own != "0.0.0.0" && own != "::") return;
    const std::string& for_clients = known_[ring.self()].clients.host;
    if (!for_clients.empty() || asked) own = for_clients.empty() ? asked->host : for_clients;
  }

  // The port is that of the peers, as in Dynomite.
  [[nodiscard]] std::string by_rack() const {
    std::string dcs;
    for (const Topology::DataCenter& dc : topology_.dcs()) {
      std::string racks;
      for (const RackNumber number : dc.racks) {
        const Topology::Rack& rack = topology_.rack(number);
        append_json_item(racks, object_of({{"name", json_quoted(rack.name)},
                                           {"servers", "[" + servers_of(rack) + "]"}}));
      }
      if (racks.empty()) continue;
      append_json_item(dcs,
                       object_of({{"name", json_quoted(dc.name)}, {"racks", "[" + racks + "]"}}));
    }
    return object_of({{"dcs", "[" + dcs + "]"}});
  }

  // All values are texts, and the port is that of the clients.
  [[nodiscard]] std::string flat(const std::string& hash_tag) const {
    std::string items;
    for (size_t index = 0; index < known_.size(); ++index) {
      const Topology::Node& node = topology_.nodes()[index];
      const ClientAddress& clients = known_[index].clients;
      const std::string& host = known_[index].dialed.front().host;
      for (const Token token : dynomite_tokens_of(node)) {
        JsonMembers members = {{"token", std::to_string(token)},
                               {"hostname", host},
                               {"ip", clients.host.empty() ? host : clients.host},
                               {"rack", node.rack},
                               {"zone", node.rack},
                               {"dc", node.dc}};
        if (clients.port != 0) members.emplace_back("port", std::to_string(clients.port));
        if (clients.tls_port != 0) {
          members.emplace_back("secure_port", std::to_string(clients.tls_port));
        }
        if (!hash_tag.empty()) members.emplace_back("hashtag", hash_tag);
        for (auto& [name, value] : members) value = json_quoted(value);
        append_json_item(items, object_of(members));
      }
    }
    return "[" + items + "]";
  }

 private:
  [[nodiscard]] std::string servers_of(const Topology::Rack& rack) const {
    std::string servers;
    for (const NodeIndex index : rack.nodes) {
      const PeerAddress& address = known_[index].dialed.front();
      for (const Token token : dynomite_tokens_of(topology_.node(index))) {
        append_json_item(servers, object_of({{"name", json_quoted(address.host)},
                                             {"host", json_quoted(address.host)},
                                             {"port", std::to_string(address.port)},
                                             {"token", std::to_string(token)}}));
      }
    }
    return servers;
  }

  const SharedView view_;
  const Topology& topology_;
  std::vector<NodeAddresses> known_;
};

struct CommandTotals {
  CommandStats::Sum all;
  int64_t writes = 0;
};

CommandTotals total_commands(Server& server) {
  CommandTotals totals;
  std::vector<int64_t>& histogram = totals.all.histogram;
  for (const CommandSpec& spec : server.commands().all()) {
    const CommandStats::Sum sum = server.reporter().stats().sum(spec, /*with_histogram=*/true);
    totals.all.calls += sum.calls;
    totals.all.ns += sum.ns;
    totals.all.rejected += sum.rejected;
    if ((spec.flags & kWrite) != 0) totals.writes += sum.calls;
    histogram.resize(std::max(histogram.size(), sum.histogram.size()));
    std::transform(sum.histogram.begin(), sum.histogram.end(), histogram.begin(), histogram.begin(),
                   std::plus());
  }
  return totals;
}

void add_pool_members(Server& server, const std::string& pool, JsonMembers& members) {
  const auto [all, writes] = total_commands(server);
  constexpr std::pair<std::string_view, double> kPercentiles[] = {
      {"latency_max", 100}, {"latency_999th", 99.9}, {"latency_99th", 99}, {"latency_95th", 95}};
  for (const auto& [name, percent] : kPercentiles) {
    const double us = CommandStats::percentile_us(all.histogram, percent);
    members.emplace_back(name, std::to_string(std::llround(us)));
  }
  members.emplace_back("latency_mean",
                       std::to_string(all.ns / std::max<int64_t>(all.calls, 1) / 1000));
  int64_t clients = 0;
  for (const auto& thread : server.threads().all()) clients += thread->stats().clients.load();
  members.emplace_back(pool,
                       object_of({{"client_connections", std::to_string(clients)},
                                  {"client_read_requests", std::to_string(all.calls - writes)},
                                  {"client_write_requests", std::to_string(writes)},
                                  {"client_dropped_requests", std::to_string(all.rejected)}}));
}

}  // namespace

std::optional<std::string> dynomite_token_map(Server& server, const AdminRequest& request) {
  const Config::Ring& config = server.config().ring;
  if (server.ring() == nullptr || config.hash != RingHash::kDynomite) return std::nullopt;
  const bool is_flat = request.path == "/REST/v1/admin/cluster_describe";
  if (!is_flat && request.path != "/cluster_describe") return std::nullopt;
  const TokenMap map(*server.ring(), request.host);
  return is_flat ? map.flat(config.hash_tag.get()) : map.by_rack();
}

std::string dynomite_info_members(Server& server) {
  const Config::Ring& config = server.config().ring;
  const std::string pool = config.pool.get();
  char host[256] = {};
  ::gethostname(host, sizeof(host) - 1);
  const int64_t now_ms = unix_time_ms();
  JsonMembers members = {{"service", json_quoted(pool.empty() ? "dyno" : "dynomite")},
                         {"source", json_quoted(host)},
                         {"version", json_quoted(DYNO_VERSION)},
                         {"uptime", std::to_string((now_ms - server.started_ms()) / 1000)},
                         {"timestamp", std::to_string(now_ms / 1000)},
                         {"rack", json_quoted(config.rack.get())},
                         {"dc", json_quoted(config.dc.get())}};
  if (!pool.empty()) add_pool_members(server, pool, members);
  return members_text(members);
}

}  // namespace dyno
