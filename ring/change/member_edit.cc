// SPDX-License-Identifier: Apache-2.0
#include "ring/change/member_edit.h"

#include <strings.h>

#include <algorithm>
#include <set>
#include <utility>

#include "ring/change/layout.h"

namespace dyno {
namespace {

using Member = RingDocument::Member;

// A majority of so many survives the loss of one.
constexpr size_t kUsualRacks = 3;

bool has_ranges(const RangeSet& ranges) {
  return !ranges.empty();
}

// Replaces an item, or appends one.
template <class Item>
void put(Item item, size_t index, std::vector<Item>* items) {
  items->resize(std::max(items->size(), index + 1));
  (*items)[index] = std::move(item);
}

// In SWITCH, ranges whose new holders have all been removed go back to their former ones, which
// would otherwise erase the last copy. A rack that was to leave stays until the next change.
void return_orphaned_ranges(RingDocument* document) {
  std::vector<Member>& members = document->members;
  const Layout former = document->layout();
  Layout next = document->next_layout();
  RangeSet orphaned{kAllTokens};
  RackSet staying;
  for (NodeIndex node = 0; node < members.size(); ++node) {
    if (!members[node].is_gone()) orphaned = without(orphaned, next[node]);
    if (!next[node].empty()) staying.insert(members[node].rack);
  }
  const bool has_active = std::ranges::count(members, Role::kActive, &Member::role) != 0;
  for (NodeIndex node = 0; node < members.size(); ++node) {
    const RangeSet returned = intersected(orphaned, former[node]);
    if (members[node].is_gone() || returned.empty()) continue;
    for (NodeIndex mate = 0; mate < members.size(); ++mate) {
      if (members[mate].rack != members[node].rack) continue;
      next[mate] = !staying.contains(members[node].rack) ? former[mate]
                   : mate == node                        ? united(next[mate], returned)
                                                         : without(next[mate], returned);
      members[mate].next.clear();
      for (const TokenRange& range : next[mate]) members[mate].next.push_back(range.first);
    }
    if (!has_active) members[node].role = Role::kActive;
    document->switched = document->epoch;
  }
}

class Editor {
 public:
  Editor(const MemberEdit& edit, MemberFacts facts, RingDocument* document)
      : edit_(edit), facts_(std::move(facts)), before_(*document), document_(*document) {}

  [[nodiscard]] EditRefusal run() {
    const auto is_unknown = [this](NodeIndex node) { return node >= document_.members.size(); };
    const auto is_no_rack = [this](RackNumber n) { return n == 0 || n > document_.racks.size(); };
    if (std::ranges::any_of(edit_.add, is_unknown) ||
        std::ranges::any_of(edit_.leave, is_unknown) ||
        std::ranges::any_of(edit_.remove, is_unknown) ||
        std::ranges::any_of(edit_.rebalance, is_no_rack)) {
      return {"expected nodes and racks of this ring"};
    }
    if (edit_.aborts) return abort();
    for (const Applicant& applicant : edit_.joins) {
      if (EditRefusal refusal = join(applicant)) return refusal;
    }
    if (EditRefusal refusal = set_roles()) return refusal;
    for (const RackNumber rack : edit_.rebalance) rebalance(rack);
    if (document_.bytes() == before_.bytes()) return {};
    const Layout target = target_layout(document_);
    if (EditRefusal refusal = check_racks(target)) return refusal;
    if (edit_.is_forced) return {};
    if (EditRefusal refusal = check_removals()) return refusal;
    return check_memory(target);
  }

 private:
  [[nodiscard]] std::string name(NodeIndex node) const { return facts_.addresses[node].text(); }
  [[nodiscard]] std::string rack_name(RackNumber number) const {
    const RingDocument::Rack& rack = document_.racks[number - 1];
    return "rack " + rack.name + " of " + document_.dcs[rack.dc];
  }
  [[nodiscard]] bool has_active(RackNumber rack) const {
    return std::ranges::any_of(before_.members, [rack](const Member& member) {
      return member.rack == rack && member.role == Role::kActive;
    });
  }

  [[nodiscard]] EditRefusal abort() {
    if (document_.phase == ChangePhase::kSwitch) {
      return {"it is too late to abort: the new owners already serve. Let the change end"};
    }
    const Layout next = settled_layout(document_);
    const bool was_running = may_abort(document_);
    for (Member& member : document_.members) {
      if (member.role == Role::kActive && member.tokens.empty()) member.role = Role::kSpare;
      if (member.role == Role::kLeaving && !member.tokens.empty()) member.role = Role::kActive;
    }
    for (RingDocument::Rack& rack : document_.racks) rack.is_to_rebalance = false;
    if (!was_running) return {};
    abort_change(&document_);
    if (target_layout(document_) != next) return {};
    return {"this change replaces a node that was removed, and cannot be aborted"};
  }

  [[nodiscard]] EditRefusal add_rack(const Applicant& applicant) {
    const auto clash = [](const std::string& a, const std::string& b) -> EditRefusal {
      if (a == b || ::strcasecmp(a.c_str(), b.c_str()) != 0) return {};
      return {"'" + a + "': expected the spelling that the ring has, '" + b + "'"};
    };
    for (const RingDocument::Rack& rack : document_.racks) {
      const std::string& dc = document_.dcs[rack.dc];
      if (EditRefusal refusal = clash(applicant.dc, dc)) return refusal;
      if (EditRefusal refusal = clash(applicant.rack, rack.name); refusal && dc == applicant.dc) {
        return refusal;
      }
    }
    const RackNumber number = free_rack();
    if (number == 0)
      return {"the ring has " + std::to_string(kRacksMax) + " racks, which is the limit"};
    const uint16_t dc = place_dc(applicant.dc, number);
    put(RingDocument::Rack{applicant.rack, dc}, number - 1, &document_.racks);
    return {};
  }

  // 0: all numbers are in use.
  [[nodiscard]] RackNumber free_rack() const {
    RackSet used;
    for (const RingDocument* each : {&before_, &std::as_const(document_)}) {
      for (const Member& member : each->members) {
        if (member.role != Role::kDeparted) used.insert(member.rack);
      }
    }
    const size_t count = document_.racks.size();
    for (size_t number = count < kRacksMax ? count + 1 : 1; number <= kRacksMax; ++number) {
      if (!used.contains(static_cast<RackNumber>(number))) return static_cast<RackNumber>(number);
    }
    return 0;
  }

  // The number of the data center of a new rack. The list has room for as many as there are other
  // racks, and one more.
  [[nodiscard]] uint16_t place_dc(const std::string& name, RackNumber rack) {
    std::vector<std::string>& dcs = document_.dcs;
    auto dc = static_cast<size_t>(std::ranges::find(dcs, name) - dcs.begin());
    if (dc == kRacksMax) {
      std::vector<bool> is_used(dcs.size());
      for (size_t i = 0; i < document_.racks.size(); ++i) {
        if (i + 1 != rack) is_used[document_.racks[i].dc] = true;
      }
      dc = static_cast<size_t>(std::find(is_used.begin(), is_used.end(), false) - is_used.begin());
    }
    put(name, dc, &dcs);
    return static_cast<uint16_t>(dc);
  }

  // Numbers are taken in turn, so that each rests for long. kNoNode: all are in use.
  [[nodiscard]] NodeIndex free_node() const {
    const std::vector<Member>& members = document_.members;
    if (members.size() < kNodesMax) return static_cast<NodeIndex>(members.size());
    NodeIndex found = kNoNode;
    for (NodeIndex node = 0; node < before_.members.size(); ++node) {
      if (before_.members[node].role != Role::kDeparted || members[node].role != Role::kDeparted)
        continue;
      if (found == kNoNode || members[node].succeeded < members[found].succeeded) found = node;
    }
    return found;
  }

  [[nodiscard]] EditRefusal add_member(const Applicant& applicant, NodeIndex* node) {
    if (std::string why = bad_name("data center", applicant.dc); !why.empty()) return {why};
    if (std::string why = bad_name("rack", applicant.rack); !why.empty()) return {why};
    if (!may_be_host(applicant.name) || !may_be_host(applicant.host) || applicant.port == 0) {
      return {"expected a name and a host without blanks and quotes, and a port"};
    }
    *node = free_node();
    if (*node == kNoNode)
      return {"the ring has " + std::to_string(kNodesMax) + " nodes, which is the limit"};
    if (document_.find_rack(applicant.dc, applicant.rack) == 0) {
      if (EditRefusal refusal = add_rack(applicant)) return refusal;
    }
    Member member{applicant.name,
                  document_.find_rack(applicant.dc, applicant.rack),
                  {applicant.host, applicant.port}};
    if (*node < document_.members.size()) member.succeeded = document_.epoch;
    facts_.admit(*node, member.address);
    put(std::move(member), *node, &document_.members);
    return {};
  }

  // A member's rack never changes, so such a node becomes a new member.
  [[nodiscard]] bool moves_without_keys(const Member& member, const Applicant& applicant) const {
    return (member.role == Role::kSpare || member.role == Role::kLeft) && member.next.empty() &&
           member.rack != document_.find_rack(applicant.dc, applicant.rack);
  }

  // A data center whose racks are single nodes grows to the usual number by itself. Any other new
  // rack waits for an operator: it may need more nodes first, or be a typing mistake.
  [[nodiscard]] bool takes_ranges_at_once(RackNumber rack) const {
    if (has_active(rack)) return true;
    std::multiset<RackNumber> racks;  // Of each active member of the data center.
    for (const Member& member : before_.members) {
      const bool is_near = document_.racks[member.rack - 1].dc == document_.racks[rack - 1].dc;
      if (is_near && member.role == Role::kActive) racks.insert(member.rack);
    }
    return !racks.empty() && racks.size() < kUsualRacks &&
           std::ranges::adjacent_find(racks) == racks.end();
  }

  [[nodiscard]] EditRefusal join(const Applicant& applicant) {
    NodeIndex node = member_for(applicant, facts_, document_);
    if (node != kNoNode && moves_without_keys(document_.members[node], applicant)) {
      if (facts_.is_up[node]) {
        return {"the node " + applicant.name + " is still up in " +
                    rack_name(document_.members[node].rack),
                /*may_pass=*/true};
      }
      document_.members[std::exchange(node, kNoNode)].role = Role::kDeparted;
    }
    if (node == kNoNode) {
      if (EditRefusal refusal = add_member(applicant, &node)) return refusal;
    }
    Member& member = document_.members[node];
    if (member.role == Role::kDead) {
      return {"the ring is still removing the node " + member.name, /*may_pass=*/true};
    }
    if (member.rack != document_.find_rack(applicant.dc, applicant.rack)) {
      return {"the ring has the node " + member.name + " in " + rack_name(member.rack) +
              ": expected that place, or another name"};
    }
    if (member.role != Role::kSpare && member.role != Role::kLeft) return {};
    member.role =
        applicant.wants_ranges && takes_ranges_at_once(member.rack) ? Role::kActive : Role::kSpare;
    facts_.memory[node] = {0, applicant.limit_bytes};
    return {};
  }

  [[nodiscard]] EditRefusal set_roles() {
    for (const NodeIndex node : edit_.add) {
      Member& member = document_.members[node];
      if (member.is_gone()) return {name(node) + " was removed: expected a spare"};
      if (member.role != Role::kActive && !facts_.is_up[node]) return {name(node) + " is down"};
      member.role = Role::kActive;
    }
    for (const NodeIndex node : edit_.leave) {
      Member& member = document_.members[node];
      if (member.role != Role::kActive && member.role != Role::kSpare) continue;
      if (!facts_.is_up[node] && document_.votes(node)) {
        return {name(node) + " is down, and cannot hand anything over: start it, or REMOVE it"};
      }
      member.role = Role::kLeaving;
    }
    for (const NodeIndex node : edit_.remove) {
      Member& member = document_.members[node];
      if (member.is_gone()) continue;
      if (facts_.is_up[node]) return {name(node) + " is up: let it LEAVE, or stop it first"};
      member.role = Role::kDead;
      if (!may_abort(document_)) continue;
      const bool gains =
          has_ranges(without(document_.next_layout()[node], document_.layout()[node]));
      if (gains) abort_change(&document_);
    }
    if (!edit_.remove.empty() && document_.phase == ChangePhase::kSwitch) {
      return_orphaned_ranges(&document_);
    }
    release_members(&document_);
    return {};
  }

  void rebalance(RackNumber number) {
    const Layout before = target_layout(document_);
    bool& is_wanted = document_.racks[number - 1].is_to_rebalance;
    if (!std::exchange(is_wanted, true)) is_wanted = target_layout(document_) != before;
  }

  [[nodiscard]] EditRefusal check_racks(const Layout& target) const {
    if (std::ranges::none_of(target, has_ranges)) {
      return {"no node would be left: that would drop the last copy of all keys"};
    }
    for (size_t i = 1; i <= document_.racks.size() && !edit_.may_drop_racks; ++i) {
      const auto rack = static_cast<RackNumber>(i);
      const auto stays = [rack](const Member& member) {
        return member.rack == rack && member.role == Role::kActive;
      };
      if (!has_active(rack) || std::ranges::any_of(document_.members, stays)) continue;
      return {"it is the last node of " + rack_name(rack) +
              ". To have one copy less, let the rack leave by RING PLAN"};
    }
    return {};
  }

  [[nodiscard]] EditRefusal check_removals() const {
    if (edit_.remove.empty()) return {};
    const Layout layout =
        before_.phase == ChangePhase::kSwitch ? document_.next_layout() : before_.layout();
    RangeSet kept;
    size_t running = 0;
    size_t remaining = 0;
    for (NodeIndex node = 0; node < layout.size(); ++node) {
      const bool stays = !document_.members[node].is_gone();
      if (stays) kept = united(kept, layout[node]);
      if (node >= before_.members.size() || !before_.runs(node)) continue;
      ++running;
      if (stays) ++remaining;
    }
    if (kept != RangeSet{kAllTokens}) {
      return {"that would drop the last copy of some keys: bring a node back, or use FORCE"};
    }
    if (remaining * 2 > running) return {};
    return {
        "only " + std::to_string(remaining) + " of " + std::to_string(running) +
        " nodes would agree, and the others may merely be cut off. If they are dead, use FORCE"};
  }

  [[nodiscard]] EditRefusal check_memory(const Layout& target) const {
    const Layout planned = target_layout(before_);
    const std::vector<uint64_t> peaks = peak_bytes(document_, target, facts_.memory);
    const auto mebibytes = [](uint64_t bytes) { return std::to_string(bytes >> 20) + " MiB"; };
    for (NodeIndex node = 0; node < target.size(); ++node) {
      const uint64_t limit = facts_.memory[node].limit_bytes;
      const bool gains =
          has_ranges(node < planned.size() ? without(target[node], planned[node]) : target[node]);
      if (!gains || limit == 0 || peaks[node] <= limit) continue;
      return {name(node) + " would need about " + mebibytes(peaks[node]) + " of memory, and has " +
              mebibytes(limit)};
    }
    return {};
  }

  const MemberEdit& edit_;
  MemberFacts facts_;
  const RingDocument before_;
  RingDocument& document_;
};

}  // namespace

void MemberFacts::admit(NodeIndex node, const PeerAddress& address) {
  put(true, node, &is_up);
  put({}, node, &memory);
  put(address, node, &addresses);
}

EditRefusal apply_edit(const MemberEdit& edit, MemberFacts facts, RingDocument* document) {
  return Editor(edit, std::move(facts), document).run();
}

void drop_joiner(NodeIndex joiner, RingDocument* document) {
  std::vector<Member>& members = document->members;
  if (!members[joiner].next.empty()) abort_change(document);
  members[joiner].role = Role::kSpare;
  const Layout layout = settled_layout(*document);
  RackSet with_owners;
  RackSet with_active;
  for (NodeIndex node = 0; node < members.size(); ++node) {
    if (has_ranges(layout[node])) with_owners.insert(members[node].rack);
    if (members[node].role == Role::kActive) with_active.insert(members[node].rack);
  }
  const RackNumber rack = members[joiner].rack;
  const bool is_new = !with_owners.contains(rack);
  for (NodeIndex node = 0; node < members.size(); ++node) {
    Member& member = members[node];
    if (member.role == Role::kLeaving && has_ranges(layout[node])) {
      const bool drops_rack = !with_active.contains(member.rack);
      if (member.rack == rack || (is_new && drops_rack)) member.role = Role::kActive;
    } else if (member.role == Role::kActive && member.tokens.empty()) {
      if (is_new && !with_owners.contains(member.rack)) member.role = Role::kSpare;
    }
  }
}

NodeIndex member_for(const Applicant& applicant, const MemberFacts& facts,
                     const RingDocument& document) {
  const PeerAddress address{applicant.host, applicant.port};
  const NodeIndex named = document.find_member(applicant.name);
  if (named != kNoNode || applicant.name != address.text()) return named;
  for (NodeIndex node = 0; node < document.members.size(); ++node) {
    if (facts.addresses[node] == address && document.members[node].role != Role::kDeparted) {
      return node;
    }
  }
  return kNoNode;
}

}  // namespace dyno
