// SPDX-License-Identifier: Apache-2.0
#include "src/peers/members/epoch_log.h"

#include "ring/consensus/proposals/leaders.h"

#include <optional>
#include <string>
#include <string_view>

#include "src/stats/audit_log.h"

namespace dyno {
namespace {

// Empty if there is nothing to tell. `before` is none for a new member.
std::string_view news_of_role(std::optional<Role> before, Role role) {
  if (before == role) return "";
  switch (role) {
    case Role::kSpare:
      return before ? "a node is a spare now" : "a node has joined the ring as a spare";
    case Role::kActive:
      return before == Role::kLeaving ? "a node stays in the ring"
                                      : "a node has joined the ring, and will get ranges";
    case Role::kLeaving:
      return "a node is leaving the ring, and hands its ranges over";
    case Role::kLeft:
      return "a node has left the ring";
    case Role::kDead:
      return "a node is removed from the ring";
    case Role::kDeparted:
      break;
  }
  return before ? "a node is no member any more" : "";
}

std::string_view news_of_phase(const Topology& before, const Topology& now) {
  if (now.document().is_aborting) return "a change is being aborted";
  switch (now.phase()) {
    case ChangePhase::kPrepare:
      return "a change of the ring begins";
    case ChangePhase::kCopy:
      return "ranges are being copied to their new owners";
    case ChangePhase::kJoint:
      return "the ranges are copied: old and new owners compare them";
    case ChangePhase::kSwitch:
      return "the new owners take over";
    case ChangePhase::kStable:
      break;
  }
  return now.document().switched > before.document().began ? "the change of the ring is complete"
                                                           : "the change of the ring is aborted";
}

}  // namespace

void log_epoch(const Log& log, const Topology& before, const Topology& now, NodeIndex self) {
  const std::string epoch = std::to_string(now.epoch());
  for (NodeIndex index = 0; index < now.nodes().size(); ++index) {
    const Topology::Node& node = now.node(index);
    const bool is_known = index < before.nodes().size() &&
                          before.member(index).succeeded == now.member(index).succeeded;
    const std::string_view news = news_of_role(
        is_known ? std::optional(before.member(index).role) : std::nullopt, now.member(index).role);
    if (news.empty()) continue;
    const std::string name = node.dc + ":" + node.rack + ":" + node.address.text();
    log.write(LogLevel::kNotice, news, {{"node", name}, {"epoch", epoch}});
    AuditLog(log).write_end(AuditTopic::kMembers, news, name);
  }
  if (now.phase() != before.phase() || now.document().began != before.document().began) {
    log.write(LogLevel::kNotice, news_of_phase(before, now),
              {{"phase", std::string(phase_name(now.phase()))}, {"epoch", epoch}});
  }
  if (now.node(self).ranges != before.node(self).ranges) {
    log.write(LogLevel::kNotice, "this node has another share of its rack",
              {{"from", before.owned_percent(self) + "%"}, {"to", now.owned_percent(self) + "%"}});
  }
  if (now.member(self).role == Role::kLeft && before.member(self).role != Role::kLeft) {
    log.write(LogLevel::kNotice,
              "this node has left the ring, and may be stopped; until then it forwards the "
              "requests of its clients");
  }
}

bool log_leaders(const Log& log, const View& before, const View& now, NodeIndex self) {
  bool has_changed = false;
  for (size_t i = 0; i < now.leaders->by_group.size(); ++i) {
    const Group& group = now.leaders->groups->all()[i];
    const size_t earlier =
        before.leaders->groups == now.leaders->groups ? i : before.leaders->groups->find(group.id);
    const Leaders::OfGroup& is = now.leaders->by_group[i];
    const NodeIndex was =
        earlier == Groups::kNone ? kNoNode : before.leaders->by_group[earlier].node;
    if (is.node == was) continue;
    has_changed = true;
    if (!group.has(self)) continue;
    const std::string first = std::to_string(group.ranges.front().first);
    if (is.node == kNoNode) {
      log.write(LogLevel::kNotice, "a group has no leader", {{"first_token", first}});
      continue;
    }
    log.write(LogLevel::kNotice, "a group has a leader",
              {{"first_token", first},
               {"leader", (*now.addresses)[is.node].dialed.front().text()},
               {"term", std::to_string(is.term)}});
  }
  return has_changed;
}

}  // namespace dyno
