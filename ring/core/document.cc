// SPDX-License-Identifier: Apache-2.0
#include "ring/core/document.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "protocol/peer_codec.h"

namespace dyno {
namespace {

// Nodes that do not know the tag refuse the document.
constexpr uint8_t kSuccessionsTag = 1;
struct Successions {
  std::vector<uint32_t> epochs;  // By member.
  void visit(auto& codec) { codec(epochs); }
};

}  // namespace

std::string_view phase_name(ChangePhase phase) {
  static constexpr std::string_view kNames[] = {"STABLE", "PREPARE", "COPY", "JOINT", "SWITCH"};
  return kNames[static_cast<size_t>(phase)];
}

std::optional<RingDocument> RingDocument::read(std::string_view bytes) {
  RingDocument document;
  BodyReader reader(bytes);
  document.visit(reader);
  std::string_view extensions;
  reader.rest(extensions);
  Successions successions;
  if (extensions.starts_with(char{kSuccessionsTag})) {
    uint8_t tag = 0;
    std::string_view value;
    reader.require(reader.next_extension(&tag, &value) && read_body(value, &successions) &&
                   successions.epochs.size() == document.members.size());
  }
  if (!reader.finish()) return std::nullopt;
  for (size_t node = 0; node < successions.epochs.size(); ++node) {
    document.members[node].succeeded = successions.epochs[node];
  }
  if (!document.is_valid()) return std::nullopt;
  return document;
}

std::string RingDocument::bytes() const {
  std::string bytes = body_bytes(*this);
  if (!reuses_numbers()) return bytes;
  Successions successions;
  for (const Member& member : members) successions.epochs.push_back(member.succeeded);
  append_extension(kSuccessionsTag, successions, &bytes);
  return bytes;
}

bool RingDocument::reuses_numbers() const {
  return std::ranges::any_of(members, [](const Member& member) { return member.succeeded != 0; });
}

bool RingDocument::is_valid() const {
  const auto is_good_dc = [](const std::string& dc) { return bad_name("", dc).empty(); };
  const auto is_good_rack = [this](const Rack& rack) {
    return bad_name("", rack.name).empty() && rack.dc < dcs.size();
  };
  const bool is_changing = phase != ChangePhase::kStable;
  std::set<std::pair<RackNumber, Token>> starts;
  std::set<std::pair<RackNumber, Token>> next_starts;
  const auto add = [](const Member& member, const std::vector<Token>& tokens, auto* all) {
    return std::ranges::is_sorted(tokens) && std::ranges::all_of(tokens, [&](Token token) {
             return all->emplace(member.rack, token).second;
           });
  };
  const auto is_good_member = [&](const Member& member) {
    const bool may_have_ranges = member.role != Role::kLeft && member.role != Role::kDeparted;
    return member.rack != 0 && member.rack <= racks.size() && member.role <= Role::kDeparted &&
           may_be_host(member.name) && may_be_host(member.address.host) &&
           member.succeeded <= epoch && member.address.port != 0 &&
           member.founded_with.size() <= kTokensMax &&
           (may_have_ranges || (member.tokens.empty() && member.next.empty())) &&
           add(member, member.tokens, &starts) && add(member, member.next, &next_starts);
  };
  return (epoch == 0) == (ring_id == 0) && (epoch != 0 || !is_changing) &&
         phase <= ChangePhase::kSwitch && (!is_aborting || phase == ChangePhase::kCopy) &&
         dcs.size() <= kRacksMax && racks.size() <= kRacksMax && members.size() <= kNodesMax &&
         ancestors.size() <= kAncestorsMax && std::ranges::all_of(dcs, is_good_dc) &&
         std::ranges::all_of(racks, is_good_rack) && std::ranges::all_of(members, is_good_member) &&
         !starts.empty() && next_starts.empty() != is_changing;
}

// In epoch 0, nodes may list each other under different addresses.
uint64_t RingDocument::hash() const {
  std::string covered;
  if (epoch != 0) {
    covered = bytes();
  } else {
    for (const Member& member : members) covered += static_cast<char>(member.role);
  }
  return XXH3_64bits_withSeed(covered.data(), covered.size(), founding);
}

RingDocument RingDocument::successor(uint64_t draw) const {
  RingDocument next = *this;
  ++next.epoch;
  if (ring_id == 0) next.ring_id = std::max<uint64_t>(draw, 1);
  if (ancestors.size() == kAncestorsMax) next.ancestors.erase(next.ancestors.begin());
  next.ancestors.push_back(hash());
  return next;
}

bool RingDocument::may_descend_from(uint32_t earlier, uint64_t earlier_hash) const {
  if (earlier >= epoch) return false;
  const size_t age = epoch - earlier;
  return earlier == 0 || age > ancestors.size() ||
         ancestors[ancestors.size() - age] == earlier_hash;
}

bool RingDocument::follows(const RingDocument& earlier) const {
  const auto is_same = [&](const Member& was, const Member& is) {
    return is.succeeded > earlier.epoch || (is.succeeded == was.succeeded && is.rack == was.rack);
  };
  return epoch > earlier.epoch && founding == earlier.founding &&
         (earlier.epoch == 0 || ring_id == earlier.ring_id) && dcs.size() >= earlier.dcs.size() &&
         racks.size() >= earlier.racks.size() && members.size() >= earlier.members.size() &&
         std::equal(earlier.members.begin(), earlier.members.end(), members.begin(), is_same) &&
         may_descend_from(earlier.epoch, earlier.hash());
}

Layout RingDocument::ranges_of(std::vector<Token> Member::*starts) const {
  std::vector<std::vector<std::pair<Token, NodeIndex>>> by_rack(racks.size());
  for (NodeIndex node = 0; node < members.size(); ++node) {
    for (const Token token : members[node].*starts) {
      by_rack[members[node].rack - 1].emplace_back(token, node);
    }
  }
  Layout layout(members.size());
  for (auto& points : by_rack) {
    if (points.empty()) continue;
    std::ranges::sort(points);
    // The tokens before the first point belong to the last one, around the ring.
    if (points.front().first > 0) points.emplace(points.begin(), 0, points.back().second);
    for (size_t i = 0; i < points.size(); ++i) {
      const Token last = i + 1 < points.size() ? points[i + 1].first - 1 : kAllTokens.last;
      RangeSet& ranges = layout[points[i].second];
      if (!ranges.empty() && ranges.back().last + 1 == points[i].first) {
        ranges.back().last = last;
      } else {
        ranges.push_back({points[i].first, last});
      }
    }
  }
  return layout;
}

bool RingDocument::runs(NodeIndex node) const {
  const Member& member = members[node];
  return !member.is_gone() &&
         !(phase == ChangePhase::kSwitch ? member.next : member.tokens).empty();
}

bool RingDocument::votes(NodeIndex node) const {
  const Member& member = members[node];
  return !member.is_gone() && !(member.tokens.empty() && member.next.empty());
}

NodeIndex RingDocument::find_member(std::string_view name) const {
  for (NodeIndex node = 0; node < members.size(); ++node) {
    if (members[node].name == name && members[node].role != Role::kDeparted) return node;
  }
  return kNoNode;
}

RackNumber RingDocument::find_rack(std::string_view dc, std::string_view rack) const {
  for (size_t i = 0; i < racks.size(); ++i) {
    if (racks[i].name == rack && dcs[racks[i].dc] == dc) return static_cast<RackNumber>(i + 1);
  }
  return 0;
}

}  // namespace dyno
