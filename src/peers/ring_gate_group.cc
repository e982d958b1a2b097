// SPDX-License-Identifier: Apache-2.0
//
// Groups requests that go to the same nodes. Requests of a turn's clients on single keys with the
// same owners everywhere become one request on several keys. It is forwarded, compared and
// acknowledged once; these steps cost several times as much as the commands themselves. Clients
// notice the grouping only when the request fails: all of them get the error.
#include <utility>

#include "engine/replica/key_prefetch.h"
#include "src/peers/request_text.h"
#include "src/peers/ring_gate.h"

namespace dyno {
namespace {

// Commands that run together also have their memory prefetched together.
constexpr size_t kMembersMax = KeyPrefetch::kKeysMax;
// A larger request gains nothing from a group, and would delay it.
constexpr size_t kMemberBytesMax = size_t{4} << 10;
constexpr size_t kGroupsMax = 16;

constexpr std::string_view kNoAnswer =
    "-ERR a node of the ring gave an answer that cannot be understood\r\n";

}  // namespace

bool RingGate::may_join(const CommandSpec& spec, std::string_view bytes) {
  return (spec.flags & (kBlocking | kRunsScript)) == 0 && bytes.starts_with('*') &&
         bytes.size() <= kMemberBytesMax;
}

RingGate::Group& RingGate::group_of(const Client& client, uint32_t companions, bool write,
                                    Level level) {
  for (Group& group : groups_) {
    const SessionFacts& facts = group.asked.facts;
    if (group.companions == companions && group.asked.write == write &&
        group.asked.level == level && facts.db == client.db && facts.protocol == client.protocol &&
        facts.no_touch == client.no_touch) {
      return group;
    }
  }
  if (groups_.size() == kGroupsMax) begin_groups();
  Group& group = groups_.emplace_back();
  group.companions = companions;
  group.owed.reserve(kMembersMax);
  group.asked.keys.reserve(kMembersMax);
  group.asked.facts = facts_of(client);
  group.asked.write = write;
  group.asked.level = level;
  return group;
}

void RingGate::join(Client& client, uint32_t companions, bool write, Level level,
                    std::string_view key, Token token, std::string_view bytes) {
  Group& group = group_of(client, companions, write, level);
  group.asked.keys.push_back({static_cast<uint8_t>(client.db), std::string(key), token});
  group.asked.command += bytes;
  group.owed.push_back({client.id, add_place(client, write, {&token, 1}, level)});
  if (group.owed.size() < kMembersMax) return;
  Group full = std::move(group);
  group = std::move(groups_.back());
  groups_.pop_back();
  begin_group(full);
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
