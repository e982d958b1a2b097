// SPDX-License-Identifier: Apache-2.0
//
// Groups requests that go to the same nodes. Requests of a turn's clients on single keys with the
// same owners everywhere become one request on several keys. It is forwarded, compared and
// acknowledged once; these steps cost several times as much as the commands themselves. Clients
// notice the grouping only when the request fails: all of them get the error.
//
// The commands of a group run in their order. So a write may follow its client's earlier write of
// the same key or hash tag in one group, instead of waiting for its quorum.
#include <utility>

#include "engine/replica/key_prefetch.h"
#include "src/peers/request_text.h"
#include "src/peers/ring_gate.h"

namespace dyno {
namespace {

// Commands that run together also have their memory prefetched together.
constexpr size_t kMembersMax = KeyPrefetch::kKeysMax;
// A group with that many still takes followers, each of which would wait for a round trip, if they
// are quick: all share one deadline.
constexpr size_t kFollowedMembersMax = 256;
// A larger request gains nothing from a group, and would delay it.
constexpr size_t kMemberBytesMax = size_t{4} << 10;
constexpr size_t kGroupsMax = 16;

constexpr std::string_view kNoAnswer =
    "-ERR a node of the ring gave an answer that cannot be understood\r\n";

}  // namespace

bool RingGate::may_join(const CommandSpec& spec, std::string_view bytes) {
  return (spec.flags & (kBlocking | kRunsScript)) == 0 && bytes.starts_with('*') &&
         bytes.size() <= kMemberBytesMax && !may_change_db(spec);
}

RingGate::Group* RingGate::open_group(const Client& client, const Member& member) {
  for (Group& group : groups_) {
    const SessionFacts& facts = group.asked.facts;
    if (group.companions == member.companions && group.asked.write == member.write &&
        group.asked.level == member.level && facts.db == client.db &&
        facts.protocol == client.protocol && facts.no_touch == client.no_touch) {
      return &group;
    }
  }
  return nullptr;
}

bool RingGate::may_follow(const Client& client, const Member& member, const PendingReply& earlier) {
  const Group* group = open_group(client, member);
  if (group == nullptr || group->number != earlier.group) return false;
  const CommandSpec& spec = *member.spec;
  const bool is_quick = (spec.flags & kFast) != 0 || spec.complexity.starts_with("O(1)");
  return group->owed.size() < (is_quick ? kFollowedMembersMax : kMembersMax);
}

void RingGate::join(Client& client, const Member& member, bool follows) {
  Group* group = open_group(client, member);
  if (group == nullptr) {
    if (groups_.size() == kGroupsMax) begin_groups();
    group = &groups_.emplace_back();
  } else if (!follows && group->owed.size() >= kMembersMax) {
    begin_group(*group);
    *group = {};
  }
  std::vector<RequestKey>& keys = group->asked.keys;
  if (group->number == 0) {
    group->number = ++groups_made_;
    group->companions = member.companions;
    group->owed.reserve(kMembersMax);
    keys.reserve(kMembersMax);
    group->asked.facts = facts_of(client);
    group->asked.write = member.write;
    group->asked.level = member.level;
  }
  if (keys.empty() || keys.back().token != member.token || keys.back().name != member.key) {
    keys.push_back({static_cast<uint8_t>(client.db), std::string(member.key), member.token});
  }
  group->asked.command += member.bytes;
  Place place = add_place(client, member.write, {&member.token, 1});
  place->group = group->number;
  group->owed.push_back({client.id, std::move(place)});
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
      settle(each.client, each.place, answer.bytes);
      continue;
    }
    const size_t size = reply_size(rest);
    settle(each.client, each.place, std::string(size == 0 ? kNoAnswer : rest.substr(0, size)));
    rest.remove_prefix(size);
  }
}

}  // namespace dyno
