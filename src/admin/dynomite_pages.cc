// SPDX-License-Identifier: Apache-2.0
#include "src/admin/dynomite_pages.h"

#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <functional>
#include <utility>
#include <vector>

#include "engine/base/system_clock.h"
#include "engine/execution/executor.h"
#include "protocol/json_writer.h"
#include "src/config/config.h"
#include "src/config/foreign/dynomite_tokens.h"
#include "src/config/listen_address.h"
#include "src/network/network_threads.h"
#include "src/peers/ring_node.h"
#include "src/stats/command_stats.h"

namespace dyno {
namespace {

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
    std::vector<PeerAddress> addresses;
    for (const NodeAddresses& each : known_) addresses.push_back(each.dialed.front());
    return topology_.describe_json(addresses, dynomite_tokens_of);
  }

  // All values are texts, and the port is that of the clients.
  [[nodiscard]] std::string flat(const std::string& hash_tag) const {
    JsonWriter json;
    json.open('[');
    for (size_t index = 0; index < known_.size(); ++index) {
      const Topology::Node& node = topology_.nodes()[index];
      const ClientAddress& clients = known_[index].clients;
      const std::string& host = known_[index].dialed.front().host;
      for (const Token token : dynomite_tokens_of(node)) {
        json.open('{').add("token", std::to_string(token)).add("hostname", host);
        json.add("ip", clients.host.empty() ? host : clients.host);
        json.add("rack", node.rack).add("zone", node.rack).add("dc", node.dc);
        if (clients.port != 0) json.add("port", std::to_string(clients.port));
        if (clients.tls_port != 0) json.add("secure_port", std::to_string(clients.tls_port));
        if (!hash_tag.empty()) json.add("hashtag", hash_tag);
        json.close('}');
      }
    }
    return json.close(']').text();
  }

 private:
  const SharedView view_;
  const Topology& topology_;
  std::vector<NodeAddresses> known_;
};

struct CommandTotals {
  CommandStats::Sum all;
  int64_t writes = 0;
};

CommandTotals total_commands(const DynomiteSources& sources) {
  CommandTotals totals;
  std::vector<int64_t>& histogram = totals.all.histogram;
  for (const CommandSpec& spec : sources.executor.commands().all()) {
    const CommandStats::Sum sum = sources.stats.sum(spec, /*with_histogram=*/true);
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

void add_pool_members(const DynomiteSources& sources, const std::string& pool, JsonWriter& json) {
  const auto [all, writes] = total_commands(sources);
  constexpr std::pair<std::string_view, double> kPercentiles[] = {
      {"latency_max", 100}, {"latency_999th", 99.9}, {"latency_99th", 99}, {"latency_95th", 95}};
  for (const auto& [name, percent] : kPercentiles) {
    const double us = CommandStats::percentile_us(all.histogram, percent);
    json.add(name, std::llround(us));
  }
  json.add("latency_mean", all.ns / std::max<int64_t>(all.calls, 1) / 1000);
  json.name(pool).open('{').add("client_connections", sources.threads.connected_clients());
  json.add("client_read_requests", all.calls - writes).add("client_write_requests", writes);
  json.add("client_dropped_requests", all.rejected).close('}');
}

}  // namespace

std::optional<std::string> dynomite_token_map(const Config& config, const RingNode* ring,
                                              std::string_view path, std::string_view host) {
  if (ring == nullptr || config.ring.hash != RingHash::kDynomite) return std::nullopt;
  const bool is_flat = path == "/REST/v1/admin/cluster_describe";
  if (!is_flat && path != "/cluster_describe") return std::nullopt;
  const TokenMap map(*ring, host);
  return is_flat ? map.flat(config.ring.hash_tag.get()) : map.by_rack();
}

void add_dynomite_info(const DynomiteSources& sources, JsonWriter& json) {
  const Config::Ring& config = sources.config.ring;
  const std::string pool = config.pool.get();
  char host[256] = {};
  ::gethostname(host, sizeof(host) - 1);
  const int64_t now_ms = unix_time_ms();
  json.add("service", pool.empty() ? "dyno" : "dynomite").add("source", host);
  json.add("version", DYNO_VERSION).add("uptime", (now_ms - sources.started_ms) / 1000);
  json.add("timestamp", now_ms / 1000).add("rack", config.rack.get()).add("dc", config.dc.get());
  if (!pool.empty()) add_pool_members(sources, pool, json);
}

}  // namespace dyno
