// SPDX-License-Identifier: Apache-2.0
#include "src/routing/requests/request_batcher.h"

#include <algorithm>
#include <utility>

#include "engine/replica/key_prefetch.h"
#include "protocol/check.h"
#include "src/routing/requests/stream_read.h"

namespace dyno {
namespace {

// Commands that run together also have their memory prefetched together.
constexpr size_t kMembersMax = KeyPrefetch::kKeysMax;
// A group with that many still takes followers, each of which would wait for a round trip, if they
// are quick: all share one deadline.
constexpr size_t kFollowedMembersMax = 256;
// A larger request gains nothing from a group, and would delay it.
constexpr size_t kMemberBytesMax = size_t{4} << 10;
constexpr size_t kGroupBytesMax = kFollowedMembersMax * kMemberBytesMax;
constexpr size_t kGroupsMax = 16;
// Of a safe read in a group, whose keys are all compared at once.
constexpr size_t kSafeKeysMax = Coordinator::kCompareKeysMax / kFollowedMembersMax;

}  // namespace

void RequestBatcher::find_companions(const Client& client, Member* member) const {
  const CommandSpec& spec = *member->spec;
  if (may_block(spec, member->args)) return;
  const bool is_safe_read = !member->write && planner_.rule(member->level).awaits_other_dcs;
  const auto may_mix = [&] {
    if (planner_.level_of(client, true) == planner_.level_of(client, false)) {
      return !planner_.rule_of(client, true).awaits_other_dcs;
    }
    return !planner_.needs_quorum(client, true) && !planner_.needs_quorum(client, false);
  };
  const bool is_chained = client.pending.is_chained() &&
                          (is_safe_read ? member->tokens.size() <= kSafeKeysMax : may_mix());
  const bool is_plain = member->tokens.size() == 1 && (spec.flags & kRunsScript) == 0 &&
                        member->bytes.starts_with('*') && member->bytes.size() <= kMemberBytesMax &&
                        !may_change_db(spec);
  if (!is_chained && (!is_plain || is_safe_read)) return;
  member->companions = planner_.companions(member->tokens, member->level);
  if (member->companions == 0) return;
  member->chain = is_chained ? client.id : 0;
}

RequestBatcher::Group* RequestBatcher::open_group(const Client& client, const Member& member) {
  for (Group& group : groups_) {
    const SessionFacts& facts = group.request.facts;
    const bool is_alike =
        group.request.write == member.write && group.request.level == member.level;
    if (group.companions == member.companions && group.chain == member.chain &&
        (is_alike || member.chain != 0) && group.request.may_use_lease == member.may_use_lease &&
        facts.db == client.db && facts.protocol == client.protocol &&
        facts.no_touch == client.no_touch && facts.writer == planner_.writer_of(client)) {
      return &group;
    }
  }
  return nullptr;
}

PendingReplies::Meeting RequestBatcher::meeting_of(const Client& client, const Member& member) {
  using Meeting = PendingReplies::Meeting;
  if (client.pending.empty()) return Meeting::kNone;
  const Group* group = open_group(client, member);
  const uint64_t number = group == nullptr ? 0 : group->number;
  Meeting meeting =
      client.pending.meeting(planner_.is_exclusive(client, member.write), member.tokens, number);
  if (member.follows_write) {
    const uint64_t of_write = client.pending.at(client.pending.open_write()->position).group;
    meeting = std::max(meeting,
                       number != 0 && of_write == number ? Meeting::kInGroup : Meeting::kElsewhere);
  }
  if (group == nullptr || meeting != Meeting::kInGroup) return meeting;
  const bool has_room =
      group->owed.size() < (is_quick(*member.spec) ? kFollowedMembersMax : kMembersMax) &&
      group->request.command.size() < kGroupBytesMax;
  return has_room ? meeting : Meeting::kElsewhere;
}

void RequestBatcher::join(Client& client, const Member& member, bool follows) {
  DYNO_CHECK(member.companions != 0);
  Group* group = open_group(client, member);
  if (group == nullptr) {
    if (groups_.size() == kGroupsMax) begin_groups();
    group = &groups_.emplace_back();
  } else if (!follows && (group->owed.size() >= kMembersMax ||
                          group->request.command.size() >= kGroupBytesMax)) {
    begin_group(*group);
    *group = {};
  }
  RoutedRequest& request = group->request;
  if (group->number == 0) {
    group->number = ++groups_made_;
    group->companions = member.companions;
    group->chain = member.chain;
    group->owed.reserve(kMembersMax);
    request.keys.reserve(kMembersMax);
    request.facts = planner_.facts_of(client);
    request.level = member.level;
    request.may_use_lease = member.may_use_lease;
  }
  request.write |= member.write;
  request.facts.is_shared |= !group->owed.empty() && group->owed.back().client != client.id;
  const bool has_key =
      member.chain == 0 && !request.keys.empty() &&
      request.keys.back().token == member.tokens.front() &&
      request.keys.back().name == member.args[static_cast<size_t>(member.indexes[0])];
  if (!has_key) {
    request.add_keys(*member.spec, member.args, member.indexes, member.tokens, client.db);
  }
  request.add_command(client, *member.spec, member.args, member.bytes);
  ReplyPlace place =
      replies_.add_place(client, member.write, member.tokens, is_read_only(*member.spec));
  place->group = group->number;
  group->owed.push_back({client.id, std::move(place), is_read_only(*member.spec)});
}

void RequestBatcher::begin_group(Group& group) {
  in_flight_.forward_group(std::move(group.owed), std::move(group.request));
}

void RequestBatcher::begin_groups() {
  for (Group& group : groups_) begin_group(group);
  groups_.clear();
}

}  // namespace dyno
