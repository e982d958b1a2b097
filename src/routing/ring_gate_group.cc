// SPDX-License-Identifier: Apache-2.0
//
// Groups requests that go to the same nodes. Requests of a turn's clients on single keys with the
// same owners everywhere become one request on several keys. It is forwarded, compared and
// acknowledged once; these steps cost several times as much as the commands themselves. Clients
// notice the grouping only when the request fails: all of them get the error.
//
// The commands of a group run in their order. So a write may follow its client's earlier write of
// the same key or hash tag in one group, instead of waiting for its quorum.
//
// Where no quorum is involved, a chain of one client's requests (pending_replies.h) has groups of
// its own. These take reads and writes alike, and also scripts, several keys and larger requests.
// Reads at a safe level go only in the groups of chains: one key that changes holds up all others.
#include <algorithm>
#include <utility>

#include "engine/replica/key_prefetch.h"
#include "src/peers/request_text.h"
#include "src/routing/ring_gate.h"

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

constexpr std::string_view kNoAnswer =
    "-ERR a node of the ring gave an answer that cannot be understood\r\n";

}  // namespace

void RingGate::find_companions(const Client& client, Member* member) const {
  const CommandSpec& spec = *member->spec;
  if ((spec.flags & kBlocking) != 0) return;
  const bool is_safe_read = !member->write && is_safe(member->level);
  const bool is_chained =
      client.pending.is_chained() &&
      (is_safe_read ? member->tokens.size() <= kSafeKeysMax
                    : !needs_quorum(client, true) && !needs_quorum(client, false));
  const bool is_plain = member->tokens.size() == 1 && (spec.flags & kRunsScript) == 0 &&
                        member->bytes.starts_with('*') && member->bytes.size() <= kMemberBytesMax &&
                        !may_change_db(spec);
  if (!is_chained && (!is_plain || is_safe_read)) return;
  const auto companions_of = [&](Token token) {
    return lane_.companions(token, member->write, member->level);
  };
  const uint32_t companions = companions_of(member->tokens.front());
  for (Token token : member->tokens.subspan(1)) {
    if (companions_of(token) != companions) return;
  }
  member->companions = companions;
  member->chain = is_chained ? client.id : 0;
}

RingGate::Group* RingGate::open_group(const Client& client, const Member& member) {
  for (Group& group : groups_) {
    const SessionFacts& facts = group.asked.facts;
    const bool is_alike = group.asked.write == member.write && group.asked.level == member.level;
    if (group.companions == member.companions && group.chain == member.chain &&
        (is_alike || member.chain != 0) && facts.db == client.db &&
        facts.protocol == client.protocol && facts.no_touch == client.no_touch) {
      return &group;
    }
  }
  return nullptr;
}

PendingReplies::Meeting RingGate::meeting_of(const Client& client, const Member& member) {
  using Meeting = PendingReplies::Meeting;
  if (client.pending.empty()) return Meeting::kNone;
  const Group* group = open_group(client, member);
  const Meeting meeting = client.pending.meeting(is_exclusive(client, member.write), member.tokens,
                                                 group == nullptr ? 0 : group->number);
  if (group == nullptr || meeting != Meeting::kInGroup) return meeting;
  const CommandSpec& spec = *member.spec;
  const bool is_quick = (spec.flags & kFast) != 0 || spec.complexity.starts_with("O(1)");
  const bool has_room = group->owed.size() < (is_quick ? kFollowedMembersMax : kMembersMax) &&
                        group->asked.command.size() < kGroupBytesMax;
  return has_room ? meeting : Meeting::kElsewhere;
}

void RingGate::join(Client& client, const Member& member, bool follows) {
  Group* group = open_group(client, member);
  if (group == nullptr) {
    if (groups_.size() == kGroupsMax) begin_groups();
    group = &groups_.emplace_back();
  } else if (!follows &&
             (group->owed.size() >= kMembersMax || group->asked.command.size() >= kGroupBytesMax)) {
    begin_group(*group);
    *group = {};
  }
  Asked& asked = group->asked;
  if (group->number == 0) {
    group->number = ++groups_made_;
    group->companions = member.companions;
    group->chain = member.chain;
    group->owed.reserve(kMembersMax);
    asked.keys.reserve(kMembersMax);
    asked.facts = facts_of(client);
    asked.level = member.level;
  }
  asked.write |= member.write;
  const bool has_key =
      member.chain == 0 && !asked.keys.empty() &&
      asked.keys.back().token == member.tokens.front() &&
      asked.keys.back().name == member.args[static_cast<size_t>(member.indexes[0])];
  if (!has_key)
    add_keys(*member.spec, member.args, member.indexes, member.tokens, client.db, &asked);
  add_command(client, *member.spec, member.args, member.bytes, &asked);
  Place place = add_place(client, member.write, member.tokens);
  place->group = group->number;
  group->owed.push_back({client.id, std::move(place), only_reads(*member.spec)});
}

void RingGate::begin_group(Group& group) {
  const uint64_t id = waiting_.add();
  waiting_.find(id)->owed.swap(group.owed);
  send(id, std::move(group.asked));
}

void RingGate::begin_groups() {
  for (Group& group : groups_) begin_group(group);
  groups_.clear();
}

// The commands' replies follow one another. An error that did not come from a command is for all
// clients.
void RingGate::divide(const std::vector<Owed>& owed, const Outbox::Answer& answer) {
  std::string_view rest = answer.bytes;
  for (const Owed& each : owed) {
    if (answer.outcome != Outcome::kDone) {
      settle(each.client, each.place, each.reply_for(answer.bytes));
      continue;
    }
    const size_t size = reply_size(rest);
    settle(each.client, each.place, std::string(size == 0 ? kNoAnswer : rest.substr(0, size)));
    rest.remove_prefix(size);
  }
}

}  // namespace dyno
