// SPDX-License-Identifier: Apache-2.0
#include "src/config/ring_membership.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <algorithm>
#include <utility>

#include "protocol/contains.h"
#include "protocol/key_group.h"
#include "src/config/listen_address.h"

namespace dyno {
namespace {

bool covers(const std::string& host, const std::string& other) {
  return host == other || host == "*" || (host == "0.0.0.0" && !contains(other, ':'));
}

bool is_taken(const ListenAddress& address, const std::string& others) {
  return std::ranges::any_of(split_config_list(others), [&](const std::string& text) {
    const auto other = parse_listen_address(text);
    return other && other->unix_path.empty() && other->port == address.port &&
           (covers(other->host, address.host) || covers(address.host, other->host));
  });
}

std::string read_listener(const Config& config, NodeSpec* self) {
  std::string listen = config.peer.listen.get();
  auto address = parse_listen_address(listen);
  if (!address || !address->unix_path.empty() || address->port == 0) {
    return "peer.listen: expected host:port with a port from 1 to 65535, since other nodes must "
           "know it; got '" +
           listen + "'";
  }
  for (const auto& [name, others] : {std::pair("client.listen", config.client.listen.get()),
                                     std::pair("admin.listen", config.admin.listen.get()),
                                     std::pair("monitor.listen", config.monitor.listen.get())}) {
    if (!is_taken(*address, others)) continue;
    return std::string("peer.listen: expected another port than ") + name + " has; got '" + listen +
           "'";
  }
  self->host = address->host;
  self->port = address->port;
  return "";
}

// This node as its own settings describe it.
std::string read_self(const Config& config, NodeSpec* self) {
  if (std::string why = read_listener(config, self); !why.empty()) return why;
  self->dc = config.ring.dc.get();
  self->rack = config.ring.rack.get();
  if (std::string why = read_tokens(config.ring, &self->tokens); !why.empty()) return why;
  // Among the others, its mistakes would be blamed on ring.seeds.
  Topology alone;
  const std::string why =
      Topology::make({{self->dc, self->rack, self->tokens, "localhost", 1}}, &alone);
  return why.empty() ? "" : "ring.dc, ring.rack or ring.tokens: " + why;
}

// For those who know where it dials from: what stands for every interface is no address.
std::string host_of_listener(const std::string& host) {
  return host == "*" || host == "0.0.0.0" || host == "::" ? "" : host;
}

bool is_of_rack(const NodeSpec& spec, const NodeSpec& self) {
  return spec.dc == self.dc && spec.rack == self.rack;
}

// Whoever copies another node's file may forget to change its place in the ring. Then the list has
// this very address elsewhere.
std::string check_place(const NodeSpec& spec, const NodeSpec& self) {
  const auto differs = [&](const std::string& listed, const char* name, const std::string& own) {
    return "ring.seeds has " + spec.host + ":" + std::to_string(spec.port) + " as " + listed +
           ", but " + name + " is " + own;
  };
  if (spec.host != self.host || spec.port != self.port) return "";
  if (spec.dc != self.dc) return differs(spec.dc, "ring.dc", self.dc);
  if (spec.rack != self.rack) return differs(spec.rack, "ring.rack", self.rack);
  return differs("token " + std::to_string(spec.tokens.front()), "ring.tokens",
                 std::to_string(self.tokens.front()));
}

// Tokens are not numbers of nodes. A node that owned next to nothing would look in vain for a key
// of its own.
std::string check_shares(const Topology& topology) {
  for (const Topology::Node& node : topology.nodes()) {
    uint64_t tokens = 0;
    for (const TokenRange& range : node.ranges) tokens += uint64_t{range.last} - range.first + 1;
    if (tokens >= kTokensPerSlot || node.ranges.empty()) continue;
    return "ring.seeds: " + node.address.text() + " owns next to no keys: expected tokens that " +
           "divide 0 to 4294967295 evenly, such as 0 and 2147483648 for a rack of two nodes";
  }
  return "";
}

std::string check_key_groups(const Config& config) {
  const HashRule rule = hash_rule_of(config);
  if (!rule.groups.empty() && rule.tokens != TokenHash::kXxh3) {
    return "ring.key_groups: expected none with ring.redis_cluster or Dynomite's hash, whose "
           "clients compute the owners of keys themselves";
  }
  for (const std::string& pattern : rule.groups) {
    const std::string_view expected = key_group_mistake(pattern);
    if (expected.empty()) continue;
    return "ring.key_groups: '" + pattern + "': expected " + std::string(expected);
  }
  return "";
}

std::optional<PeerAddress> parse_peer_address(std::string_view text) {
  const auto address = parse_listen_address(text);
  if (!address || address->port == 0 || host_of_listener(address->host).empty()) return {};
  return PeerAddress{address->host, address->port};
}

std::string read_contacts(const Config& config, RingMembership* membership) {
  const Config::Ring& ring = config.ring;
  for (const std::string& text : split_config_list(ring.join.get())) {
    const std::optional<PeerAddress> contact = parse_peer_address(text);
    if (!contact) return "ring.join: expected host:port, a node's peer.listen; got '" + text + "'";
    membership->contacts.push_back(*contact);
  }
  if (const std::string tokens = ring.tokens.get(); tokens != "auto" && tokens != "none") {
    return "ring.tokens: expected auto or none, since the ring chooses the tokens of a node with "
           "ring.join; got '" +
           tokens + "'";
  }
  if (std::string why = bad_name("data center", ring.dc.get()); !why.empty())
    return "ring.dc: " + why;
  if (std::string why = bad_name("rack", ring.rack.get()); !why.empty()) return "ring.rack: " + why;
  constexpr size_t kNodeBytesMax = 200;  // It is part of the name of a file.
  const std::string name = ring.node.get();
  if (!name.empty() && (!may_be_host(name) || name.size() > kNodeBytesMax)) {
    return "ring.node: expected at most 200 bytes, without blanks and quotes";
  }
  membership->alone = false;
  return read_claim(config, &membership->claim);
}

}  // namespace

std::string read_claim(const Config& config, PlaceClaim* claim) {
  NodeSpec self;
  if (std::string why = read_listener(config, &self); !why.empty()) return why;
  claim->listens = {host_of_listener(self.host), self.port};
  claim->listed = parse_peer_address(config.ring.node.get()).value_or(claim->listed);
  claim->clients = client_address_of(config);
  if (config.ring.redis_cluster && claim->clients.port == 0) {
    return "client.listen: expected host:port with a port from 1 to 65535, since "
           "ring.redis_cluster is set, and other nodes tell it to clients; or client.announce";
  }
  return "";
}

uint64_t digest_secret(const Config& config) {
  const std::string cluster = config.ring.cluster.get();
  return XXH3_64bits_withSeed(cluster.data(), cluster.size(),
                              hash_rule_of(config).seed ^ 0x6479'6e6f'7365'6372);
}

ClientAddress client_address_of(const Config& config) {
  ClientAddress clients;
  const auto announced = [](int64_t bound, int64_t instead) {
    return static_cast<uint16_t>(bound != 0 && instead != 0 ? instead : bound);
  };
  clients.tls_port = announced(config.client.tls_port, config.client.announce_tls_port);
  clients.sentinel_port = announced(config.sentinel.port, config.sentinel.announce_port);
  std::vector<std::string> addresses = split_config_list(config.client.announce.get());
  if (addresses.empty()) addresses = split_config_list(config.client.listen.get());
  for (const std::string& text : addresses) {
    const auto address = parse_listen_address(text);
    if (!address || !address->unix_path.empty()) continue;
    clients.host = host_of_listener(address->host);
    clients.port = address->port;
    break;
  }
  return clients;
}

std::string read_tokens(const Config::Ring& ring, std::vector<Token>* tokens) {
  for (const std::string& text : split_config_list(ring.tokens.get())) {
    auto token = parse_token(text);
    if (text == "auto" || text == "none") return "ring.tokens: '" + text + "' needs ring.join";
    if (!token) return "ring.tokens: expected numbers from 0 to 4294967295; got '" + text + "'";
    // A token out of order has probably lost or gained a digit.
    if (!tokens->empty() && *token < tokens->back()) {
      return "ring.tokens: expected ascending numbers; got " + text + " after " +
             std::to_string(tokens->back());
    }
    tokens->push_back(*token);
  }
  return tokens->empty() ? "ring.tokens: expected at least one" : "";
}

std::string read_membership(const Config& config, RingMembership* membership) {
  constexpr size_t kClusterBytesMax = 128;
  std::string cluster = config.ring.cluster.get();
  if (cluster.empty() || cluster.size() > kClusterBytesMax) {
    return "ring.cluster: expected 1 to 128 bytes";
  }
  if (config.ring.redis_cluster && config.ring.hash != RingHash::kXxhash) {
    return "ring.hash: expected none, since ring.redis_cluster hashes keys as Redis Cluster does";
  }
  if (std::string why = check_key_groups(config); !why.empty()) return why;
  if (!config.ring.join.empty()) return read_contacts(config, membership);
  std::vector<std::string> seeds = split_config_list(config.ring.seeds.get());
  if (seeds.empty()) return "";
  NodeSpec self;
  if (std::string why = read_self(config, &self); !why.empty()) return why;
  if (std::string why = read_claim(config, &membership->claim); !why.empty()) return why;

  const NodeSpec listener = self;
  // Entries of this rack with one of this node's tokens are this node's own.
  std::vector<NodeSpec> specs;
  std::vector<Token> own;
  for (const std::string& text : seeds) {
    NodeSpec spec;
    if (std::string why = parse_node(text, &spec); !why.empty()) return "ring.seeds: " + why;
    bool is_own = is_of_rack(spec, self) && std::find(self.tokens.begin(), self.tokens.end(),
                                                      spec.tokens.front()) != self.tokens.end();
    if (!is_own) {
      if (std::string why = check_place(spec, listener); !why.empty()) return why;
      specs.push_back(std::move(spec));
      continue;
    }
    if (own.empty()) {
      // Peers reach this node at the address in the list, unless that is its predecessor's.
      self.host = spec.host;
      self.port = spec.port;
      membership->claim.listed = {spec.host, spec.port};
    }
    own.push_back(spec.tokens.front());
  }
  std::sort(own.begin(), own.end());
  if (!own.empty() && own != self.tokens) {
    return "ring.seeds: expected every token of this node once, or none, as ring.tokens has them";
  }
  specs.push_back(self);
  const std::vector<std::string> dcs = split_config_list(config.ring.dcs.get());
  if (std::string why = Topology::make(specs, &membership->topology, dcs); !why.empty()) {
    return "ring.seeds: " + why;
  }
  if (std::string why = check_shares(membership->topology); !why.empty()) return why;
  membership->self = membership->topology.find(self.dc, self.rack, self.tokens);
  if (membership->self == kNoNode) {
    return "ring.tokens: expected all tokens of the node at " + self.host + ":" +
           std::to_string(self.port);
  }
  const std::string first = config.ring.primary_rack.get();
  const auto is_first = [&](const NodeSpec& spec) {
    return spec.dc == self.dc && spec.rack == first;
  };
  if (!first.empty() && std::ranges::none_of(specs, is_first)) {
    return "ring.primary_rack: expected a rack that ring.seeds has in '" + self.dc + "'; got '" +
           first + "'";
  }
  membership->alone = false;
  return "";
}

}  // namespace dyno
