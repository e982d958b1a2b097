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

// Appends the data centers in their order.
std::string order_dcs(const std::vector<NodeSpec>& nodes, const std::vector<std::string>& dc_order,
                      std::vector<std::string>* dcs) {
  std::set<std::string> names;
  for (const NodeSpec& node : nodes) names.insert(node.dc);
  for (const std::string& name :
       dc_order.empty() ? std::vector(names.begin(), names.end()) : dc_order) {
    if (names.erase(name) == 0) {
      return "data center " + in_quotes(name) + ": expected one that has nodes, and each once";
    }
    dcs->push_back(name);
  }
  if (names.empty()) return "";
  return "data center " + in_quotes(*names.begin()) + ": expected a place in the order of all";
}

// Numbers the nodes, each of which has all its tokens, and their racks.
std::string found_ring(std::vector<NodeSpec> nodes, const std::vector<std::string>& dc_order,
                       RingDocument* document) {
  if (std::string why = order_dcs(nodes, dc_order, &document->dcs); !why.empty()) return why;
  const auto dc_of = [&dcs = document->dcs](const NodeSpec& node) {
    return static_cast<uint16_t>(std::ranges::find(dcs, node.dc) - dcs.begin());
  };
  std::ranges::sort(nodes, {}, [&](const NodeSpec& node) {
    return std::tuple(dc_of(node), node.rack, node.tokens.front());
  });
  std::vector<RingDocument::Rack>& racks = document->racks;
  for (const NodeSpec& node : nodes) {
    if (racks.empty() || racks.back().dc != dc_of(node) || racks.back().name != node.rack) {
      racks.push_back({node.rack, dc_of(node)});
    }
    document->members.push_back(
        {.name = node.dc + ":" + node.rack + ":" + std::to_string(node.tokens.front()),
         .rack = static_cast<RackNumber>(racks.size()),
         .address = {node.host, node.port},
         .role = Role::kActive,
         .founded_with = node.tokens,
         .tokens = node.tokens});
  }
  if (racks.size() > kRacksMax) {
    return std::to_string(racks.size()) + " racks: expected at most " + std::to_string(kRacksMax);
  }
  return "";
}

uint64_t fingerprint_of_list(const RingDocument& document) {
  uint64_t hash = 0;
  for (const RingDocument::Member& member : document.members) {
    const RingDocument::Rack& rack = document.racks[member.rack - 1];
    hash = mix(mix(hash, document.dcs[rack.dc]), rack.name);
    hash = mix(hash, member.founded_with.size());
    for (Token token : member.founded_with) hash = mix(hash, token);
  }
  return hash;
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

// Names are parts of "host:port:rack:dc".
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
                           const std::vector<std::string>& dc_order) {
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
  std::vector<NodeSpec> nodes;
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
    if (++places[{host, port}] > 1) {
      return "two nodes at " + host + ":" + std::to_string(port) + ": expected one";
    }
    std::sort(tokens.begin(), tokens.end());
    nodes.push_back({dc, rack, tokens, host, port});
  }
  auto document = std::make_shared<RingDocument>();
  if (std::string why = found_ring(std::move(nodes), dc_order, document.get()); !why.empty()) {
    return why;
  }
  document->founding = fingerprint_of_list(*document);
  *topology = Topology(std::move(document));
  return "";
}

Topology::Topology(SharedDocument document)
    : document_(std::move(document)), phase_(document_->phase), hash_(document_->hash()) {
  Starts owned = &RingDocument::Member::tokens;
  Starts other = &RingDocument::Member::next;
  if (phase_ == ChangePhase::kSwitch) std::swap(owned, other);
  rings_ = build_rings(owned);
  if (phase_ >= ChangePhase::kCopy) other_rings_ = build_rings(other);
  place_nodes();
  list_racks();
  find_sharers();
  number_owner_sets();
  divide_slots();
  fingerprint_ = epoch() == 0 ? document_->founding : mix(document_->founding, document_->ring_id);
}

std::vector<Topology::Ring> Topology::build_rings(Starts starts) const {
  std::vector<Ring> rings(document_->racks.size());
  for (NodeIndex index = 0; index < document_->members.size(); ++index) {
    for (const Token token : member(index).*starts) {
      rings[member(index).rack - 1].points.push_back({token, index});
    }
  }
  for (Ring& ring : rings) {
    std::vector<Ring::Point>& points = ring.points;
    std::ranges::sort(points, {}, &Ring::Point::token);
    std::vector<NodeIndex> by_slot(kSlotCount, kNoNode);
    NodeIndex owner = points.empty() ? kNoNode : points.back().node;
    auto point = points.begin();
    for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
      bool is_split = false;
      for (; point != points.end() && point->token <= last_token_of(slot); ++point) {
        is_split |= point->token != first_token_of(slot) && point->node != owner;
        owner = point->node;
      }
      by_slot[slot] = is_split ? kSplitSlot : owner;
    }
    ring.by_slot = SlotTable<NodeIndex>(by_slot);
  }
  return rings;
}

void Topology::place_nodes() {
  const Layout old = document_->layout();
  const Layout next = phase_ == ChangePhase::kStable ? old : document_->next_layout();
  const bool has_switched = phase_ == ChangePhase::kSwitch;
  RangeSet moving;
  for (NodeIndex index = 0; index < old.size(); ++index) {
    if (old[index] == next[index]) continue;
    moving = united(moving, without(old[index], next[index]));
    moving = united(moving, without(next[index], old[index]));
  }
  for (NodeIndex index = 0; index < old.size(); ++index) {
    const RingDocument::Member& each = member(index);
    const RingDocument::Rack& rack = document_->racks[each.rack - 1];
    const RangeSet both = united(old[index], next[index]);
    nodes_.push_back({.dc = document_->dcs[rack.dc],
                      .rack = rack.name,
                      .tokens = has_switched ? each.next : each.tokens,
                      .address = each.address,
                      .rack_number = each.rack,
                      .dc_index = rack.dc,
                      .ranges = has_switched ? next[index] : old[index],
                      .held = phase_ >= ChangePhase::kCopy ? both : old[index],
                      .complete = phase_ >= ChangePhase::kJoint ? both : old[index],
                      .sharers = {},
                      .is_involved = intersect(both, moving)});
  }
}

void Topology::list_racks() {
  for (const std::string& name : document_->dcs) dcs_.push_back({name, {}});
  for (const RingDocument::Rack& rack : document_->racks) {
    all_racks_.push_back({rack.name, static_cast<RackNumber>(all_racks_.size() + 1), rack.dc, {}});
  }
  for (NodeIndex index = 0; index < nodes_.size(); ++index) {
    const Node& node = nodes_[index];
    if (!node.ranges.empty()) all_racks_[node.rack_number - 1].nodes.push_back(index);
  }
  for (const Rack& rack : all_racks_) {
    const bool has_others = !other_rings_.empty() && !other_rings_[rack.number - 1].points.empty();
    if (has_others && phase_ == ChangePhase::kJoint) {
      dcs_[rack.dc_index].joint_racks.push_back(rack.number);
    }
    if (has_others || !rack.nodes.empty()) holding_racks_.push_back(rack.number);
    if (rack.nodes.empty()) continue;
    racks_.push_back(rack);
    dcs_[rack.dc_index].racks.push_back(rack.number);
  }
}

void Topology::find_sharers() {
  for (NodeIndex a = 0; a < nodes_.size(); ++a) {
    for (NodeIndex b = 0; b < a; ++b) {
      if (!intersect(nodes_[a].held, nodes_[b].held)) continue;
      nodes_[a].sharers.push_back(b);
      nodes_[b].sharers.push_back(a);
    }
  }
}

void Topology::number_owner_sets() {
  std::map<std::vector<NodeIndex>, uint16_t> numbers;
  std::vector<NodeIndex> before;
  std::vector<NodeIndex> owners;
  std::vector<uint16_t> sets;
  for (uint32_t slot = 0; slot < kSlotCount; ++slot) {
    owners.clear();
    for (const Ring& ring : rings_) owners.push_back(ring.by_slot[slot]);
    for (const Ring& ring : other_rings_) owners.push_back(ring.by_slot[slot]);
    if (owners == before) {
      sets.push_back(sets.back());
      continue;
    }
    const bool is_split = contains(owners, kSplitSlot);
    const auto next = static_cast<uint16_t>(numbers.size() + 1);
    sets.push_back(is_split ? 0 : numbers.try_emplace(owners, next).first->second);
    before = owners;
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

NodeIndex Topology::Ring::owner_in_split_slot(Token token) const {
  const auto point = std::ranges::upper_bound(points, token, {}, &Point::token);
  return point == points.begin() ? points.back().node : std::prev(point)->node;
}

NodeIndex Topology::find(std::string_view dc, std::string_view rack,
                         std::span<const Token> tokens) const {
  std::vector<Token> sorted(tokens.begin(), tokens.end());
  std::sort(sorted.begin(), sorted.end());
  for (NodeIndex index = 0; index < nodes_.size(); ++index) {
    const Node& node = nodes_[index];
    if (node.dc == dc && node.rack == rack && member(index).founded_with == sorted) return index;
  }
  return kNoNode;
}

bool Topology::vote_together(NodeIndex a, NodeIndex b) const {
  const RangeSet Node::*voted = phase_ == ChangePhase::kJoint ? &Node::held : &Node::ranges;
  return intersect(nodes_[a].*voted, nodes_[b].*voted);
}

bool Topology::overlap(NodeIndex a, NodeIndex b) const {
  return a == b || std::binary_search(nodes_[a].sharers.begin(), nodes_[a].sharers.end(), b);
}

bool Topology::is_covered(NodeIndex index, std::span<const NodeIndex> others) const {
  RangeSet lacking = nodes_[index].held;
  for (const NodeIndex other : others) lacking = without(lacking, nodes_[other].complete);
  return lacking.empty();
}

// Builds that know no ranges in a flush can so share a ring whose racks have the same tokens.
std::vector<TokenRange> Topology::flushed_ranges(NodeIndex index) const {
  const auto is_within = [&](NodeIndex sharer) { return is_covered(sharer, {&index, 1}); };
  const Node& node = nodes_[index];
  const bool names_all = epoch() == 0 && std::ranges::all_of(node.sharers, is_within);
  return names_all ? std::vector{kAllTokens} : node.held;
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
