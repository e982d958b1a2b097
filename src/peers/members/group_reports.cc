// SPDX-License-Identifier: Apache-2.0
#include "src/peers/members/group_reports.h"

#include <algorithm>

#include "ring/consensus/proposals/leaders.h"

namespace dyno {
namespace {

std::string elected_text(int64_t elected_ms, int64_t now_ms) {
  return "elected " + std::to_string(std::max<int64_t>(now_ms - elected_ms, 0) / 1000) + " s ago";
}

std::string groups_text(size_t count) {
  return std::to_string(count) + (count == 1 ? " group" : " groups");
}

}  // namespace

std::vector<GroupReport> report_groups(const View& view, uint16_t dc, bool needs_leaders) {
  std::vector<GroupReport> reports;
  for (size_t i = 0; i < view.leaders->by_group.size(); ++i) {
    const Group& group = view.leaders->groups->all()[i];
    const Leaders::OfGroup& of = view.leaders->by_group[i];
    if (group.members.size() < 2) continue;
    GroupReport report{.dc = view.epoch->dcs()[group.dc].name,
                       .first_token = group.ranges.front().first,
                       .tokens = token_count(group.ranges),
                       .leader = of.node,
                       .needs_leader = needs_leaders && group.dc == dc,
                       .elected_ms = static_cast<int64_t>(of.term),
                       .elections = of.elections};
    for (size_t place = 0; place < group.members.size(); ++place) {
      if (group.members[place] == of.node) continue;
      report.followers.push_back({group.members[place], of.lag.empty() ? 0 : of.lag[place]});
    }
    reports.push_back(std::move(report));
  }
  return reports;
}

std::string describe_groups(std::span<const GroupReport> groups, const View& view, int64_t now_ms) {
  const auto address = [&](NodeIndex node) {
    return (*view.addresses)[node].dialed.front().text();
  };
  std::string text;
  for (const GroupReport& group : groups) {
    const bool is_led = group.leader != kNoNode;
    text += group.dc + " token " + std::to_string(group.first_token) + " leader ";
    text += is_led ? address(group.leader) + " " + elected_text(group.elected_ms, now_ms) : "none";
    text += ", elections " + std::to_string(group.elections);
    for (const GroupReport::Follower& each : group.followers) {
      text += (is_led ? ", follower " : ", member ") + address(each.node);
      if (is_led) text += " lag " + std::to_string(each.lag);
    }
    text += "\n";
  }
  return text;
}

void add_group_remarks(std::span<const GroupReport> groups, int64_t now_ms,
                       std::span<NodeStatus> statuses) {
  struct Duties {
    size_t leads = 0;
    size_t stalled = 0;
    int64_t elected_ms = 0;
    uint64_t lag = 0;
  };
  std::vector<Duties> duties(statuses.size());
  for (const GroupReport& group : groups) {
    if (group.leader != kNoNode) {
      Duties& own = duties[group.leader];
      ++own.leads;
      own.elected_ms = std::max(own.elected_ms, group.elected_ms);
    }
    for (const GroupReport::Follower& each : group.followers) {
      duties[each.node].lag += each.lag;
      duties[each.node].stalled += group.is_stalled() ? 1 : 0;
    }
  }
  for (size_t node = 0; node < duties.size(); ++node) {
    const Duties& own = duties[node];
    std::vector<std::string>& remarks = statuses[node].remarks;
    if (own.leads != 0) {
      remarks.push_back("leads " + groups_text(own.leads));
      remarks.push_back(elected_text(own.elected_ms, now_ms));
    }
    if (own.lag != 0) remarks.push_back("log lag " + std::to_string(own.lag));
    if (own.stalled != 0) remarks.push_back("no leader in " + groups_text(own.stalled));
  }
}

}  // namespace dyno
