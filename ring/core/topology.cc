// SPDX-License-Identifier: Apache-2.0
#include "ring/core/topology.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "protocol/check.h"
#include "protocol/contains.h"

namespace dyno {
namespace {

uint64_t mix(uint64_t seed, uint64_t value) {
  return XXH3_64bits_withSeed(&value, sizeof value, seed);
}
uint64_t mix(uint64_t seed, std::string_view text) {
  return XXH3_64bits_withSeed(text.data(), text.size(), seed);
}

std::string lower(std::string_view text) {
  std::string out(text);
  for (char& c : out) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  return out;
}

std::string in_quotes(std::string_view text) {
  return "'" + std::string(text) + "'";
}

// Returns why a name cannot be in the list; empty if it can. Names are parts of
// "host:port:rack:dc".
std::string bad_name(std::string_view what, std::string_view name) {
  std::string start = std::string(what) + " " + in_quotes(name) + ": expected ";
  if (name.empty() || name.size() > kNameBytesMax) {
    return start + "1 to " + std::to_string(kNameBytesMax) + " bytes";
  }
  for (char c : name) {
    if (c == ':' || c == ',' || static_cast<unsigned char>(c) <= ' ' || c == '"' || c == '\\' ||
        c == 0x7f) {
      return start + "no colon, comma, quote, backslash, blank or control character";
    }
  }
  return "";
}

std::string node_text(const NodeSpec& spec) {
  return "node of rack " + in_quotes(spec.rack) + " of " + in_quotes(spec.dc);
}

std::string bad_spec(const NodeSpec& spec) {
  if (std::string why = bad_name("data center", spec.dc); !why.empty()) return why;
  if (std::string why = bad_name("rack", spec.rack); !why.empty()) return why;
  const std::string where = node_text(spec);
  if (!may_be_host(spec.host)) {
    return where + ": expected a host without blanks, quotes and control characters";
  }
  if (spec.port == 0) return where + ": expected a port from 1 to 65535";
  return "";
}

// Two spellings of one name are a mistake, which would split a rack or a data center in two.
std::string case_clash(const std::vector<NodeSpec>& specs) {
  std::map<std::string, std::string> dcs;
  std::map<std::string, std::string> racks;
  for (const NodeSpec& spec : specs) {
    auto [dc, new_dc] = dcs.try_emplace(lower(spec.dc), spec.dc);
    if (dc->second != spec.dc) {
      return "data centers " + in_quotes(dc->second) + " and " + in_quotes(spec.dc) +
             ": expected one spelling";
    }
    auto [rack, new_rack] = racks.try_emplace(lower(spec.dc) + ":" + lower(spec.rack), spec.rack);
    if (rack->second != spec.rack) {
      return "racks " + in_quotes(rack->second) + " and " + in_quotes(spec.rack) + " of " +
             in_quotes(spec.dc) + ": expected one spelling";
    }
  }
  return "";
}

}  // namespace

std::string PeerAddress::text() const {
  bool is_ipv6 = host.find(':') != std::string::npos;
  return (is_ipv6 ? "[" + host + "]:" : host + ":") + std::to_string(port);
}

bool may_be_host(std::string_view host) {
  constexpr size_t kHostBytesMax = 255;
  return !host.empty() && host.size() <= kHostBytesMax &&
         std::none_of(host.begin(), host.end(), [](char c) {
           return static_cast<unsigned char>(c) <= ' ' || c == '"' || c == '\\' || c == 0x7f;
         });
}

std::optional<Token> parse_token(std::string_view text) {
  if (text.empty() || text.size() > 10) return std::nullopt;
  uint64_t value = 0;
  for (char c : text) {
    if (c < '0' || c > '9') return std::nullopt;
    value = value * 10 + static_cast<uint64_t>(c - '0');
  }
  if (value > 0xffffffffu) return std::nullopt;
  return static_cast<Token>(value);
}

std::string parse_node(std::string_view text, NodeSpec* spec) {
  std::string start = in_quotes(text) + ": expected ";
  std::vector<std::string_view> parts;
  std::string_view rest = text;
  if (rest.starts_with('[')) {
    size_t close = rest.find("]:");
    if (close == std::string_view::npos) return start + "']:' after an address in brackets";
    parts.push_back(rest.substr(1, close - 1));
    rest.remove_prefix(close + 2);
  }
  while (true) {
    size_t colon = rest.find(':');
    parts.push_back(rest.substr(0, colon));
    if (colon == std::string_view::npos) break;
    rest.remove_prefix(colon + 1);
  }
  if (parts.size() != 5) return start + "host:port:rack:dc:token";
  std::optional<Token> port = parse_token(parts[1]);
  if (!port || *port == 0 || *port > 65535) return start + "a port from 1 to 65535";
  std::optional<Token> token = parse_token(parts[4]);
  if (!token) return start + "a token from 0 to 4294967295";
  NodeSpec parsed;
  parsed.host = parts[0];
  parsed.port = static_cast<uint16_t>(*port);
  parsed.rack = parts[2];
  parsed.dc = parts[3];
  parsed.tokens = {*token};
  if (std::string why = bad_spec(parsed); !why.empty()) return in_quotes(text) + ": " + why;
  *spec = std::move(parsed);
  return "";
}

std::string Topology::make(const std::vector<NodeSpec>& specs, Topology* topology,
                           const DataCenterPlan& plan) {
  if (specs.empty()) return "no nodes: expected at least one";
  for (const NodeSpec& spec : specs) {
    if (std::string why = bad_spec(spec); !why.empty()) return why;
  }
  if (std::string why = case_clash(specs); !why.empty()) return why;
  std::map<std::tuple<std::string, std::string, std::string, uint16_t>, std::vector<Token>> merged;
  for (const NodeSpec& spec : specs) {
    std::vector<Token>& tokens = merged[{spec.dc, spec.rack, spec.host, spec.port}];
    tokens.insert(tokens.end(), spec.tokens.begin(), spec.tokens.end());
    if (spec.tokens.empty() || tokens.size() > kTokensMax) {
      return node_text(spec) + ": expected 1 to " + std::to_string(kTokensMax) + " tokens";
    }
  }
  if (merged.size() > kNodesMax) {
    return std::to_string(merged.size()) + " nodes: expected at most " + std::to_string(kNodesMax);
  }
  Topology built;
  std::map<std::tuple<std::string, std::string, Token>, int> taken;
  std::map<std::pair<std::string, uint16_t>, int> places;
  for (auto& [key, tokens] : merged) {
    auto& [dc, rack, host, port] = key;
    for (Token token : tokens) {
      if (++taken[{dc, rack, token}] > 1) {
        return "token " + std::to_string(token) + " twice in rack " + in_quotes(rack) + " of " +
               in_quotes(dc) + ": expected each once";
      }
    }
    // Another node may have the address of a retired one.
    const bool is_retired = contains(plan.retired, dc);
    if (!is_retired && ++places[{host, port}] > 1) {
      return "two nodes at " + host + ":" + std::to_string(port) + ": expected one";
    }
    std::sort(tokens.begin(), tokens.end());
    built.nodes_.push_back({dc, rack, tokens, {host, port}, 0, 0, {}, {}});
  }
  if (std::string why = built.order_dcs(plan); !why.empty()) return why;
  built.number_nodes();
  if (built.all_racks_.size() > kRacksMax) {
    return std::to_string(built.all_racks_.size()) + " racks: expected at most " +
           std::to_string(kRacksMax);
  }
  if (std::string why = built.retire(plan.retired); !why.empty()) return why;
  for (const Rack& rack : built.all_racks_) built.build_ring(rack);
  built.find_sharers();
  built.number_owner_sets();
  built.divide_slots();
  built.take_fingerprints();
  *topology = std::move(built);
  return "";
}

std::string Topology::order_dcs(const DataCenterPlan& plan) {
  std::set<std::string> names;
  for (const Node& node : nodes_) names.insert(node.dc);
  for (const std::string& name :
       plan.order.empty() ? std::vector(names.begin(), names.end()) : plan.order) {
    if (names.erase(name) == 0) {
      return "data center " + in_quotes(name) + ": expected one that has nodes, and each once";
    }
    dcs_.push_back({name, {}});
  }
  if (names.empty()) return "";
  return "data center " + in_quotes(*names.begin()) + ": expected a place in the order of all";
}

void Topology::number_nodes() {
  for (Node& node : nodes_) {
    auto dc = std::find_if(dcs_.begin(), dcs_.end(),
                           [&](const DataCenter& each) { return each.name == node.dc; });
    node.dc_index = static_cast<uint16_t>(dc - dcs_.begin());
  }
  std::sort(nodes_.begin(), nodes_.end(), [](const Node& a, const Node& b) {
    return std::tie(a.dc_index, a.rack, a.tokens.front()) <
           std::tie(b.dc_index, b.rack, b.tokens.front());
  });
  for (NodeIndex index = 0; index < nodes_.size(); ++index) {
    Node& node = nodes_[index];
    const bool is_of_last = !all_racks_.empty() && all_racks_.back().dc_index == node.dc_index &&
                            all_racks_.back().name == node.rack;
    if (!is_of_last) {
      auto number = static_cast<RackNumber>(all_racks_.size() + 1);
      all_racks_.push_back({node.rack, number, node.dc_index, {}});
      dcs_[node.dc_index].racks.push_back(number);
    }
    node.rack_number = all_racks_.back().number;
    all_racks_.back().nodes.push_back(index);
  }
}

std::string Topology::retire(const std::vector<std::string>& names) {
  for (const std::string& name : names) {
    auto dc = std::find_if(dcs_.begin(), dcs_.end(),
                           [&](const DataCenter& each) { return each.name == name; });
    if (dc == dcs_.end()) {
      return "retired data center " + in_quotes(name) + ": expected one that is still in the list";
    }
    dc->racks.clear();
  }
  std::copy_if(all_racks_.begin(), all_racks_.end(), std::back_inserter(racks_),
               [this](const Rack& rack) { return !dcs_[rack.dc_index].racks.empty(); });
  return racks_.empty() ? "all data centers are retired: expected one that is not" : "";
}

void Topology::build_ring(const Rack& rack) {
  Ring ring;
  std::vector<NodeIndex> by_slot(kSlotCount, kNoNode);
  if (dcs_[rack.dc_index].racks.empty()) {
    ring.by_slot = SlotTable<NodeIndex>(by_slot);
    rings_.push_back(std::move(ring));
    return;
  }
  for (NodeIndex index : rack.nodes) {
    for (Token token : nodes_[index].tokens) ring.points.push_back({token, index});
  }
  std::sort(ring.points.begin(), ring.points.end(),
            [](const Ring::Point& a, const Ring::Point& b) { return a.token < b.token; });
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    Token first = first_token_of(slot);
    Token last = last_token_of(slot);
    NodeIndex owner = owner_in_split_slot(ring, first);
    auto point =
        std::upper_bound(ring.points.begin(), ring.points.end(), first,
                         [](Token token, const Ring::Point& p) { return token < p.token; });
    bool split = false;
    for (; point != ring.points.end() && point->token <= last; ++point) {
      split = split || point->node != owner;
    }
    by_slot[slot] = split ? kSplitSlot : owner;
  }
  ring.by_slot = SlotTable<NodeIndex>(by_slot);
  const std::vector<Ring::Point>& points = ring.points;
  // The tokens before the first point belong to the last one, around the ring.
  if (points.front().token > 0) {
    nodes_[points.back().node].ranges.push_back({0, points.front().token - 1});
  }
  for (size_t i = 0; i < points.size(); ++i) {
    Token last = i + 1 < points.size() ? points[i + 1].token - 1 : 0xffffffffu;
    std::vector<TokenRange>& ranges = nodes_[points[i].node].ranges;
    if (!ranges.empty() && ranges.back().last + 1 == points[i].token) {
      ranges.back().last = last;
    } else {
      ranges.push_back({points[i].token, last});
    }
  }
  rings_.push_back(std::move(ring));
}

void Topology::find_sharers() {
  for (NodeIndex a = 0; a < nodes_.size(); ++a) {
    for (NodeIndex b = 0; b < nodes_.size(); ++b) {
      if (nodes_[a].rack_number != nodes_[b].rack_number && !shared_ranges(a, b).empty()) {
        nodes_[a].sharers.push_back(b);
      }
    }
  }
}

void Topology::number_owner_sets() {
  std::map<std::vector<NodeIndex>, uint16_t> numbers;
  std::vector<NodeIndex> before;
  std::vector<uint16_t> sets;
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    std::vector<NodeIndex> owners;
    for (const Ring& ring : rings_) owners.push_back(ring.by_slot[slot]);
    if (owners == before) {
      sets.push_back(sets.back());
      continue;
    }
    const bool is_split = contains(owners, kSplitSlot);
    const auto next = static_cast<uint16_t>(numbers.size() + 1);
    sets.push_back(is_split ? 0 : numbers.try_emplace(owners, next).first->second);
    before = std::move(owners);
  }
  owner_sets_ = SlotTable<uint16_t>(sets);
}

void Topology::divide_slots() {
  // Shorter stretches cannot be divided evenly: there each slot has a place by its hash.
  constexpr uint32_t kSlotsPerRackMin = 16;
  places_.resize(dcs_.size());
  for (size_t dc = 0; dc < dcs_.size(); ++dc) {
    const std::vector<RackNumber>& racks = dcs_[dc].racks;
    auto have_same_owners = [&](uint32_t a, uint32_t b) {
      return std::all_of(racks.begin(), racks.end(), [&](RackNumber rack) {
        return rings_[rack - 1].by_slot[a] == rings_[rack - 1].by_slot[b];
      });
    };
    std::vector<uint32_t>& places = places_[dc];
    while (!racks.empty() && places.size() < kSlotCount) {
      const auto first = static_cast<uint32_t>(places.size());
      uint32_t end = first + 1;
      while (end < kSlotCount && have_same_owners(first, end)) ++end;
      const uint64_t size = end - first;
      const bool is_even = size >= kSlotsPerRackMin * racks.size();
      for (uint32_t slot = first; slot < end; ++slot) {
        // Rounded up, so that each rack's part begins where it should.
        const uint64_t place = ((uint64_t{slot - first} << 32) + size - 1) / size;
        places.push_back(static_cast<uint32_t>(is_even ? place : mix(slot, uint64_t{1}) >> 32));
      }
    }
    std::vector<RackNumber> firsts(kSlotCount);
    std::ranges::transform(places, firsts.begin(),
                           [&](uint64_t place) { return racks[place * racks.size() >> 32]; });
    first_racks_.emplace_back(firsts);
  }
}

void Topology::take_fingerprints() {
  fingerprints_.resize(dcs_.size());
  uint64_t hash = 0;
  for (const Node& node : nodes_) {
    hash = mix(mix(hash, node.dc), node.rack);
    hash = mix(hash, node.tokens.size());
    for (Token token : node.tokens) hash = mix(hash, token);
    fingerprints_[node.dc_index] = hash;
  }
}

NodeIndex Topology::owner_in_split_slot(const Ring& ring, Token token) {
  auto point = std::upper_bound(ring.points.begin(), ring.points.end(), token,
                                [](Token t, const Ring::Point& p) { return t < p.token; });
  return point == ring.points.begin() ? ring.points.back().node : std::prev(point)->node;
}

NodeIndex Topology::find(std::string_view dc, std::string_view rack,
                         std::span<const Token> tokens) const {
  std::vector<Token> sorted(tokens.begin(), tokens.end());
  std::sort(sorted.begin(), sorted.end());
  for (NodeIndex index = 0; index < nodes_.size(); ++index) {
    const Node& node = nodes_[index];
    if (node.dc == dc && node.rack == rack && node.tokens == sorted) return index;
  }
  return kNoNode;
}

std::vector<TokenRange> Topology::shared_ranges(NodeIndex a, NodeIndex b) const {
  std::vector<TokenRange> shared;
  const std::vector<TokenRange>& left = nodes_[a].ranges;
  const std::vector<TokenRange>& right = nodes_[b].ranges;
  for (size_t i = 0, j = 0; i < left.size() && j < right.size();) {
    Token first = std::max(left[i].first, right[j].first);
    Token last = std::min(left[i].last, right[j].last);
    if (first <= last) shared.push_back({first, last});
    left[i].last < right[j].last ? ++i : ++j;
  }
  return shared;
}

bool Topology::overlap(NodeIndex a, NodeIndex b) const {
  return a == b || std::binary_search(nodes_[a].sharers.begin(), nodes_[a].sharers.end(), b);
}

bool Topology::is_covered(NodeIndex index, std::span<const NodeIndex> others) const {
  const auto is_gap = [&](Token token) {
    return owns(index, token) && std::none_of(others.begin(), others.end(),
                                              [&](NodeIndex other) { return owns(other, token); });
  };
  // A gap begins where a range of the node begins, or where one of another has ended.
  for (NodeIndex other : others) {
    for (TokenRange range : nodes_[other].ranges) {
      if (is_gap(range.last + 1)) return false;
    }
  }
  return std::none_of(nodes_[index].tokens.begin(), nodes_[index].tokens.end(), is_gap);
}

// Builds that know no ranges in a flush can so share a ring whose racks have the same tokens.
std::vector<TokenRange> Topology::flushed_ranges(NodeIndex index) const {
  const auto is_within = [&](NodeIndex sharer) { return is_covered(sharer, {&index, 1}); };
  const Node& node = nodes_[index];
  return std::ranges::all_of(node.sharers, is_within) ? std::vector{kAllTokens} : node.ranges;
}

// The place is a number whose digits choose a rack: the first digit among all racks, each further
// digit among those that are left.
RackNumber Topology::preferred_rack(uint16_t dc_index, SlotIndex slot,
                                    const RackSet& healthy) const {
  const std::vector<RackNumber>& racks = dcs_[dc_index].racks;
  if (racks.empty()) return 0;
  const RackNumber first = preferred_rack(dc_index, slot);
  if (healthy.contains(first)) return first;
  uint64_t place = places_[dc_index][slot];
  RackSet passed;
  for (size_t left = racks.size(); left > 0; --left) {
    place *= left;
    uint64_t rank = place >> 32;
    place &= 0xffffffff;
    auto rack = std::find_if(racks.begin(), racks.end(), [&](RackNumber each) {
      return !passed.contains(each) && rank-- == 0;
    });
    if (healthy.contains(*rack)) return *rack;
    passed.insert(*rack);
  }
  return 0;
}

std::vector<PeerAddress> Topology::addresses() const {
  std::vector<PeerAddress> addresses;
  for (const Node& node : nodes_) addresses.push_back(node.address);
  return addresses;
}

}  // namespace dyno
