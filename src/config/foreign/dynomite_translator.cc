// SPDX-License-Identifier: Apache-2.0
#include "src/config/foreign/dynomite_translator.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "protocol/contains.h"
#include "protocol/words.h"
#include "src/config/config_value.h"
#include "src/config/foreign/dynomite_tokens.h"
#include "src/config/listen_address.h"
#include "src/config/text_file.h"

namespace dyno {
namespace {

// A key whose value is that of a setting.
struct DynomiteKey {
  std::string_view key;
  std::string_view setting;
  std::string_view fallback;  // Dynomite's; empty: Dyno's will do.
};
constexpr DynomiteKey kDynomiteKeys[] = {{"backlog", "client.tcp_backlog", ""},
                                         {"datacenter", "ring.dc", "localdc"},
                                         {"dyn_listen", "peer.listen", ""},
                                         {"hash_tag", "ring.hash_tag", ""},
                                         {"rack", "ring.rack", "localrack"},
                                         {"read_consistency", "ring.read_consistency", ""},
                                         {"write_consistency", "ring.write_consistency", ""}};

constexpr std::string_view kTranslatedDynomiteKeys =
    "data_store dyn_seed_provider dyn_seeds hash listen secure_server_option servers stats_listen "
    "timeout tokens";

// They tune the proxy, its gossip and its repair, or have no effect in Dynomite either.
constexpr std::string_view kMeaninglessDynomiteKeys =
    "auto_eject_hosts client_connections conn_msg_rate datastore_connections distribution "
    "dyn_connections dyn_port dyn_read_timeout dyn_write_timeout enable_gossip env gos_interval "
    "local_peer_connections max_msgs mbuf_size pem_key_file preconnect read_repairs_enabled "
    "recon_iv_file recon_key_file remote_peer_connections server_connections server_failure_limit "
    "server_retry_timeout stats_interval";

class PoolTranslator {
 public:
  PoolTranslator(const std::string& path, const YamlPool& pool) : path_(path), pool_(pool) {}

  Translation run(const FloridaService& florida) {
    check_keys();
    for (const DynomiteKey& key : kDynomiteKeys) {
      const std::string text = value(key.key, key.fallback);
      if (!text.empty()) set(key.key, key.setting, text);
    }
    const std::string timeout = value("timeout", "0");
    set("timeout", "ring.timeout", timeout == "0" ? "5000" : timeout);
    translate_listen();
    translate_store();
    if (const std::vector<NodeSpec> nodes = read_nodes(florida); out_.errors.empty()) {
      translate_encryption(nodes);
      translate_ring(nodes);
    }
    return std::move(out_);
  }

 private:
  [[nodiscard]] const std::string& place(std::string_view key) const {
    const YamlPool::Entry* entry = pool_.find(key);
    return entry == nullptr ? path_ : entry->place;
  }
  [[nodiscard]] std::vector<std::string> values(std::string_view key) const {
    const YamlPool::Entry* entry = pool_.find(key);
    return entry == nullptr ? std::vector<std::string>() : entry->values;
  }
  [[nodiscard]] std::string value(std::string_view key, std::string_view fallback = "") const {
    const std::vector<std::string> all = values(key);
    return all.empty() ? std::string(fallback) : all.front();
  }
  void set(std::string_view key, std::string_view setting, std::string text) {
    out_.set(place(key), setting, std::move(text));
  }
  void refuse(std::string_view key, std::string_view why) { out_.refuse(place(key), key, why); }

  void check_keys() {
    const std::vector<std::string_view> meaningless = plain_words(kMeaninglessDynomiteKeys);
    std::vector<std::string_view> known = plain_words(kTranslatedDynomiteKeys);
    for (const DynomiteKey& key : kDynomiteKeys) known.push_back(key.key);
    known.insert(known.end(), meaningless.begin(), meaningless.end());
    for (const auto& [place, key, all] : pool_.entries) {
      if (contains(meaningless, std::string_view(key))) {
        out_.ignored.push_back(key);
      } else if (!contains(known, std::string_view(key))) {
        const std::string near(nearest_name(key, known));
        out_.errors.push_back(place + ": unknown key " + shown_in_quotes(key) +
                              (near.empty() ? "" : "; did you mean " + near + "?"));
      } else if (all.size() > 1 && key != "dyn_seeds" && key != "servers" && key != "tokens") {
        refuse(key, "expected one value; got a list");
      } else if (all.empty() && key != "dyn_seeds" && key != "servers" && key != "hash_tag") {
        refuse(key, "expected a value");
      }
    }
  }

  void translate_listen() {
    const std::string text = value("listen");
    const std::vector<std::string_view> words = plain_words(text);
    const auto address = words.empty() ? std::nullopt : parse_listen_address(words.front());
    if (!address || words.size() > (address->host.empty() ? 2 : 1)) {
      return refuse("listen", "expected host:port, or a path and perhaps its permissions; got " +
                                  shown_in_quotes(text));
    }
    set("listen", "client.listen", std::string(words.front()));
    if (words.size() == 2) set("listen", "client.unixsocketperm", std::string(words.back()));
    const bool is_open = !address->host.empty() && !is_loopback_host(address->host);
    if (is_open) {
      out_.notices.emplace_back(
          "unlike with Dynomite, clients of other machines need client.requirepass, or "
          "client.protected_mode = no");
    }
    // Clients read the token map there, so it listens as widely as their own port.
    const std::string stats = value("stats_listen", is_open ? "0.0.0.0:22222" : "");
    if (!stats.empty()) set("stats_listen", "admin.listen", stats);
  }

  void translate_store() {
    if (value("data_store", "0") != "0") {
      refuse("data_store", "expected 0; Dyno serves Redis clients, and none of memcached");
    }
    if (!is_word(value("hash", "murmur"), "murmur")) {
      refuse("hash",
             "expected murmur, the default of Dynomite and its clients; remove the line on all "
             "nodes, and an import gives each key to its new owner");
    }
    set("hash", "ring.hash", "dynomite");
    if (values("servers").empty()) return;
    out_.notices.push_back(place("servers") +
                           ": servers: ignored, since Dyno holds the data itself; REPLICAOF "
                           "imports it, and storage.mode = durable keeps it on disk");
  }

  [[nodiscard]] std::vector<std::string> read_seeds(const FloridaService& florida) {
    const std::string provider = value("dyn_seed_provider", "simple_provider");
    std::vector<std::string> seeds = values("dyn_seeds");
    if (provider == "florida_provider" || florida.is_demanded) {
      if (!out_.errors.empty()) return {};
      if (!florida.ask) {
        out_.lacks_seeds = true;
        out_.notices.push_back("the other nodes are left out, since only a start asks Florida: " +
                               florida.url);
        return {};
      }
      FloridaAnswer answer = florida.ask();
      if (!answer.error.empty()) refuse("dyn_seed_provider", florida.url + ": " + answer.error);
      if (!seeds.empty()) out_.ignored.emplace_back("dyn_seeds");
      if (answer.error.empty()) {
        out_.notices.push_back("Florida has named " + std::to_string(answer.seeds.size()) +
                               " seeds");
      }
      return std::move(answer.seeds);
    }
    if (provider != "simple_provider") {
      refuse("dyn_seed_provider",
             "expected simple_provider, whose dyn_seeds may have DNS names, or florida_provider; "
             "got " +
                 shown_in_quotes(provider));
    }
    return seeds;
  }

  // This node is the first. It has a host only if the seeds list it too.
  [[nodiscard]] std::vector<NodeSpec> read_nodes(const FloridaService& florida) {
    NodeSpec self{.dc = value("datacenter", "localdc"), .rack = value("rack", "localrack")};
    std::string tokens;
    for (const std::string& item : values("tokens")) tokens += item + ",";
    if (const std::string why = parse_dynomite_tokens(tokens, &self.tokens); !why.empty()) {
      refuse("tokens", why);
    }
    std::vector<NodeSpec> nodes = {self};
    const auto is_own = [&self](Token token) { return contains(self.tokens, token); };
    for (const std::string& seed : read_seeds(florida)) {
      NodeSpec node;
      if (const std::string why = parse_dynomite_seed(seed, &node); !why.empty()) {
        refuse("dyn_seeds", why);
      } else if (node.dc == self.dc && node.rack == self.rack && nodes.front().host.empty() &&
                 std::ranges::all_of(node.tokens, is_own)) {
        nodes.front().host = node.host;
        nodes.front().port = node.port;
      } else if (!is_repetition(node, nodes)) {
        nodes.push_back(std::move(node));
      }
    }
    return nodes;
  }

  [[nodiscard]] static bool is_repetition(const NodeSpec& node, std::span<const NodeSpec> nodes) {
    return std::ranges::any_of(nodes, [&node](const NodeSpec& other) {
      return other.host == node.host && other.port == node.port && other.dc == node.dc &&
             other.rack == node.rack && std::ranges::all_of(node.tokens, [&other](Token token) {
               return contains(other.tokens, token);
             });
    });
  }

  // Dynomite's samples ask for it between datacenters, although they have only one.
  void translate_encryption(std::span<const NodeSpec> nodes) {
    const std::string scope = value("secure_server_option", "none");
    const bool has_link = std::ranges::any_of(nodes.subspan(1), [&](const NodeSpec& node) {
      return node.dc != nodes.front().dc || scope == "all" ||
             (scope == "rack" && node.rack != nodes.front().rack);
    });
    if (out_.lacks_seeds && scope != "all") return;
    if (!has_link && !out_.lacks_seeds &&
        (scope == "datacenter" || scope == "rack" || scope == "all")) {
      out_.notices.push_back(place("secure_server_option") +
                             ": secure_server_option: this ring has no such link to encrypt");
    } else {
      set("secure_server_option", "peer.encrypt", scope);
    }
  }

  void translate_ring(std::vector<NodeSpec> nodes) {
    if (const std::string why = translate_dynomite_tokens(nodes); !why.empty()) {
      return refuse("dyn_seeds", why);
    }
    NodeSpec& self = nodes.front();
    // Its clients ask a single node for the token map too, so that is a ring of one.
    if (nodes.size() == 1 && self.host.empty()) {
      const auto own = parse_listen_address(value("dyn_listen", "127.0.0.1:8101"));
      if (!own || own->host.empty()) return refuse("dyn_listen", "expected host:port");
      self.host = own->bound_host();
      self.port = own->port;
    }
    std::string tokens;
    for (const Token token : self.tokens) tokens += std::to_string(token) + " ";
    set("tokens", "ring.tokens", tokens);
    std::string seeds;
    for (const NodeSpec& node : nodes) {
      if (node.host.empty()) continue;
      const std::string address = PeerAddress{node.host, node.port}.text();
      for (const Token token : node.tokens) {
        seeds += address + ":" + node.rack + ":" + node.dc + ":" + std::to_string(token) + " ";
      }
    }
    set("dyn_seeds", "ring.seeds", seeds);
  }

  const std::string& path_;
  const YamlPool& pool_;
  Translation out_;
};

}  // namespace

Translation translate_dynomite(const std::string& path, const YamlPool& pool,
                               const FloridaService& florida) {
  if (!pool.error.empty()) return {.errors = {pool.error}};
  return PoolTranslator(path, pool).run(florida);
}

}  // namespace dyno
