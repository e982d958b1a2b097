// SPDX-License-Identifier: Apache-2.0
//
// The set commands. The bodies of those that combine several sets are in set_algebra.cc.
#include <algorithm>
#include <optional>
#include <string>
#include <unordered_set>
#include <vector>

#include "engine/base/errors.h"
#include "engine/execution/command.h"
#include "engine/keyspace/value.h"
#include "engine/paging/draws.h"
#include "engine/types/set/commands/set_algebra.h"
#include "engine/types/set/set.h"
#include "engine/types/shared/element_scan.h"
#include "engine/types/shared/item_reply.h"
#include "protocol/number.h"
#include "protocol/words.h"

namespace dyno {
namespace {

void sadd(Context& context) {
  Key key(context, context.args[1], Key::Use::kWrite);
  if (!key.allows(Type::kSet)) return;
  Set(key).drop_due();
  int64_t added = Set(key).add_all(context.args.subspan(2));
  if (added != 0) key.changed();
  context.reply.integer(added);
}

void srem(Context& context) {
  Key key(context, context.args[1], Key::Use::kWrite);
  if (!key.allows(Type::kSet)) return;
  Set set(key);
  set.drop_due();
  int64_t removed = 0;
  for (std::string_view member : context.args.subspan(2)) {
    if (!key.exists()) break;
    removed += set.erase(member);
  }
  if (removed != 0) key.changed();
  context.reply.integer(removed);
}

void smove(Context& context) {
  Key source(context, context.args[1], Key::Use::kWrite);
  Key destination(context, context.args[2], Key::Use::kWrite);
  // Removing an expired destination may have changed the slot's table.
  source.find();
  if (!source.exists()) return context.reply.integer(0);
  if (!source.allows(Type::kSet) || !destination.allows(Type::kSet)) return;
  std::string_view member = context.args[3];
  if (source.name() == destination.name()) {
    return context.reply.integer(Set(source).contains(member));
  }
  const std::optional<int64_t> deadline_ms = Set(source).members().deadline(member);
  if (!deadline_ms) return context.reply.integer(0);
  Set(source).erase(member);
  source.changed(events::kSetRemove);
  destination.find();
  Set target(destination);
  target.drop_due();
  if (target.add(member)) destination.changed(events::kSetAdd);
  const bool is_timed = *deadline_ms != kNoDeadline;
  if (is_timed || (target.is_timed() && target.members().deadline(member) != kNoDeadline)) {
    target.set_deadline(member, *deadline_ms);
    destination.changed({is_timed ? "sexpire" : "spersist", kSetEvent});
  }
  context.reply.integer(1);
}

void scard(Context& context) {
  Key key(context, context.args[1], Key::Use::kRead);
  if (!key.allows(Type::kSet)) return;
  context.reply.integer(static_cast<int64_t>(Set(key).size()));
}

void sismember(Context& context) {
  const bool tells_missing = context.args.size() > 3;
  if (tells_missing && (context.args.size() > 4 || !is_word(context.args[3], "XX"))) {
    return context.error(errors::kSyntax);
  }
  Key key(context, context.args[1], Key::Use::kRead);
  if (!key.allows(Type::kSet)) return;
  if (tells_missing && !key.exists()) return context.reply.integer(-1);
  context.reply.integer(Set(key).contains(context.args[2]));
}

void smismember(Context& context) {
  Key key(context, context.args[1], Key::Use::kRead);
  if (!key.allows(Type::kSet)) return;
  Set set(key);
  context.reply.array(context.args.size() - 2);
  for (std::string_view member : context.args.subspan(2)) {
    context.reply.integer(set.contains(member));
  }
}

void reply_members(Reply& reply, const SetMembers& members) {
  members.for_each([&](const packed::Item& item) {
    reply_item(reply, item);
    return true;
  });
}

void smembers(Context& context) {
  Key key(context, context.args[1], Key::Use::kRead);
  if (!key.allows(Type::kSet)) return;
  context.reply.set(Set(key).size());
  if (key.exists()) reply_members(context.reply, Set(key).members());
}

// Replies with the members that were drawn from a paged set, and removes them if it `pops`.
void reply_drawn(Context& context, Key& key, bool pops) {
  for (const std::string& member : Draws::take(key)) {
    context.reply.bulk(member);
    if (pops) Set(key).erase(member);
  }
}

// Then most draws would be in vain. `size` members are not due.
bool is_mostly_due(const SetMembers& members, size_t size) {
  return members.is_large() && size * 2 < members.large().members.size();
}

// Calls visit(const packed::Item&) for `count` different members of the `size` that the set has.
template <class Visit>
void for_distinct(Context& context, const SetMembers& members, size_t size, size_t count,
                  Visit&& visit) {
  // A few of many members are drawn one by one; otherwise, each member is selected or skipped in
  // turn (selection sampling, Knuth 3.4.2 S).
  constexpr size_t kDrawsPerPass = 3;
  if (members.is_large() && count * kDrawsPerPass < size && !is_mostly_due(members, size)) {
    std::unordered_set<const char*> drawn;
    drawn.reserve(count);
    while (drawn.size() < count) {
      packed::Item item = members.draw([&] { return context.random(); });
      if (drawn.insert(item.text.data()).second) visit(item);
    }
    return;
  }
  size_t unseen = size;
  members.for_each([&](const packed::Item& item) {
    if (context.random() % unseen-- < count) {
      visit(item);
      --count;
    }
    return count != 0;
  });
}

// Pops `count` of the `size` members of a set that is timed.
void pop_timed(Context& context, Set& set, size_t size, size_t count) {
  std::vector<std::string> popped;
  for_distinct(context, set.members(), size, count,
               [&](const packed::Item& item) { popped.emplace_back(item.text); });
  for (const std::string& member : popped) {
    context.reply.bulk(member);
    set.erase(member);
  }
}

// Pops all but `left` members. As these are few, they move to a new set, and the old one is freed
// as a whole.
void pop_most(Context& context, Key& key, size_t left) {
  SetMembers popped = Set(key).members();
  bool is_integers = popped.encoding() == Encoding::kIntegers;
  SetMembers staying(is_integers ? SetMembers::make_integers(key.db(), key.name())
                                 : SetMembers::make_packed(key.db(), key.name()));
  // Selection sampling, Knuth 3.4.2 S.
  size_t unseen = popped.count();
  popped.for_each([&](const packed::Item& item) {
    if (context.random() % unseen-- < left) {
      staying.add(item, context.limits);
      --left;
      return true;
    }
    reply_item(context.reply, item);
    packed::Item::Buffer buffer;
    if (key.records()) key.record(EffectKind::kMemberErase, item.view(&buffer));
    return true;
  });
  SetMembers fresh = staying;
  if (key.entry()->has_deadline()) {
    Entry* timed = Entry::with_deadline(fresh.entry(), true, kSetOps.value_bytes(fresh.entry()));
    timed->set_deadline(key.deadline());
    fresh = SetMembers(timed);
  }
  key.put(fresh.entry());
}

void spop_counted(Context& context) {
  std::optional<int64_t> count = parse_int64(context.args[2]);
  if (!count || *count < 0) return context.error(errors::kOutOfRangePositive);
  Key key(context, context.args[1], Key::Use::kWrite);
  if (!key.allows(Type::kSet)) return;
  auto wanted = static_cast<uint64_t>(*count);
  Set set(key);
  set.drop_due();
  size_t size = set.size();
  if (size == 0 || wanted == 0) return context.reply.set(0);
  if (key.is_cold()) {
    context.reply.set(wanted);
    reply_drawn(context, key, /*pops=*/true);
  } else if (set.is_timed()) {
    context.reply.set(std::min(wanted, size));
    pop_timed(context, set, size, std::min(wanted, size));
  } else if (wanted >= size) {
    context.reply.set(size);
    reply_members(context.reply, set.members());
    set.erase_all();
  } else {
    // From this ratio on, Redis also creates a new set, whose encoding may differ.
    constexpr size_t kPopsPerStay = 5;
    context.reply.set(wanted);
    if ((size - wanted) * kPopsPerStay <= wanted) {
      pop_most(context, key, size - wanted);
    } else {
      for (uint64_t i = 0; i < wanted; ++i) {
        set.take_random([&](const packed::Item& item) { reply_item(context.reply, item); });
      }
    }
  }
  key.changed();
}

void spop(Context& context) {
  if (context.args.size() > 3) return context.error(errors::kSyntax);
  if (context.args.size() == 3) return spop_counted(context);
  Key key(context, context.args[1], Key::Use::kWrite);
  if (!key.allows(Type::kSet)) return;
  Set set(key);
  set.drop_due();
  const size_t size = set.size();
  if (size == 0) return context.reply.null();
  if (key.is_cold()) {
    reply_drawn(context, key, /*pops=*/true);
  } else if (set.is_timed()) {
    pop_timed(context, set, size, 1);
  } else {
    set.take_random([&](const packed::Item& item) { reply_item(context.reply, item); });
  }
  key.changed();
}

// Replies with `count` independent draws, so members may repeat. The set has `size` members.
void reply_repeated(Context& context, const SetMembers& members, size_t size, uint64_t count) {
  std::vector<packed::Item> live;
  if (is_mostly_due(members, size)) {
    for_distinct(context, members, size, size,
                 [&](const packed::Item& item) { live.push_back(item); });
  }
  size_t begun = context.reply.begin();
  context.reply.array(count);
  for (uint64_t i = 0; i < count; ++i) {
    reply_item(context.reply, live.empty() ? members.draw([&] { return context.random(); })
                                           : live[context.random() % size]);
    if (context.reply.begin() - begun > kRepeatedReplyBytesMax) [[unlikely]] {
      context.reply.rewind(begun);
      return context.error("ERR value is out of range, the reply would be too large");
    }
  }
}

void reply_distinct(Context& context, const SetMembers& members, size_t size, size_t count) {
  for_distinct(context, members, size, count,
               [&](const packed::Item& item) { reply_item(context.reply, item); });
}

void srandmember_counted(Context& context) {
  std::optional<int64_t> count = parse_int64(context.args[2]);
  if (!count) return context.error(errors::kNotInteger);
  if (*count == INT64_MIN) return context.error(errors::kCountRange);
  Key key(context, context.args[1], Key::Use::kRead);
  if (!key.allows(Type::kSet)) return;
  size_t size = Set(key).size();
  if (size == 0 || *count == 0) return context.reply.array(0);
  if (key.is_cold()) {
    context.reply.array(static_cast<size_t>(std::abs(*count)));
    return reply_drawn(context, key, /*pops=*/false);
  }
  SetMembers members = Set(key).members();
  if (*count < 0) return reply_repeated(context, members, size, static_cast<uint64_t>(-*count));
  const size_t wanted = std::min(static_cast<size_t>(*count), size);
  context.reply.array(wanted);
  reply_distinct(context, members, size, wanted);
}

void srandmember(Context& context) {
  if (context.args.size() > 3) return context.error(errors::kSyntax);
  if (context.args.size() == 3) return srandmember_counted(context);
  Key key(context, context.args[1], Key::Use::kRead);
  if (!key.allows(Type::kSet)) return;
  const size_t size = Set(key).size();
  if (size == 0) return context.reply.null();
  if (key.is_cold()) return reply_drawn(context, key, /*pops=*/false);
  if (Set(key).is_timed()) return reply_distinct(context, Set(key).members(), size, 1);
  reply_item(context.reply, Set(key).members().draw([&] { return context.random(); }));
}

void sscan(Context& context) {
  ElementScan scan;
  if (!scan.read_cursor(context, context.args[2])) return;
  Key key(context, context.args[1], Key::Use::kRead);
  if (!key.allows(Type::kSet)) return;
  if (!key.exists()) {
    context.reply.array(2);
    context.reply.bulk("0");
    context.reply.array(0);
    return;
  }
  if (!scan.read_options(context, /*no_values_option=*/{})) return;
  if (key.is_cold()) scan.set_window(Set(key).size());
  SetMembers members = Set(key).members();
  scan.reply_to(context.reply, [&](uint32_t from, uint32_t wanted, size_t* written) {
    return members.scan(from, wanted, [&](const packed::Item& item) {
      packed::Item::Buffer buffer;
      if (scan.filters() && !scan.matches(item.view(&buffer))) return;
      reply_item(context.reply, item);
      ++*written;
    });
  });
}

constexpr KeyRange kOneKey{1, 1, 1};
constexpr KeyRange kAllKeys{1, -1, 1};
constexpr std::string_view kAllMembers = "O(N), N members of all sets together";
constexpr std::string_view kSmallest = "O(N * M), N members of the smallest set, M sets";

// clang-format off
const CommandSpec kRows[] = {
    {"SADD", -3, kWrite | kDenyOom | kFast, kOneKey, CommandGroup::kSet, "1.0.0",
     "O(N), N members given", "Adds members to a set, making the set if there is none.",
     "key member [member ...]", sadd},
    {"SREM", -3, kWrite | kFast, kOneKey, CommandGroup::kSet, "1.0.0", "O(N), N members given",
     "Removes members, and the set with its last member.", "key member [member ...]", srem},
    {"SMOVE", 4, kWrite | kFast, {1, 2, 1}, CommandGroup::kSet, "1.0.0", "O(1)",
     "Moves a member from one set to another.", "source destination member", smove},
    {"SCARD", 2, kReadonly | kFast, kOneKey, CommandGroup::kSet, "1.0.0", "O(1)",
     "Counts the members of a set.", "key", scard},
    {"SISMEMBER", -3, kReadonly | kFast, kOneKey, CommandGroup::kSet, "1.0.0", "O(1)",
     "Tells whether a set has a member.", "key member [XX]", sismember},
    {"SMISMEMBER", -3, kReadonly | kFast, kOneKey, CommandGroup::kSet, "6.2.0",
     "O(N), N members given", "Tells for several members whether a set has them.",
     "key member [member ...]", smismember},
    {"SMEMBERS", 2, kReadonly, kOneKey, CommandGroup::kSet, "1.0.0", "O(N), N members of the set",
     "Answers with all members of a set.", "key", smembers},
    {"SPOP", -2, kWrite | kFast, kOneKey, CommandGroup::kSet, "1.0.0", "O(N), N members taken",
     "Takes random members out of a set.", "key [count]", spop},
    {"SRANDMEMBER", -2, kReadonly, kOneKey, CommandGroup::kSet, "1.0.0", "O(N), N members answered",
     "Answers with random members of a set.", "key [count]", srandmember},
    {"SSCAN", -3, kReadonly, kOneKey, CommandGroup::kSet, "2.8.0",
     "O(1) a call, O(N) for all calls that walk a set of N members",
     "Walks the members of a set in steps.", "key cursor [MATCH pattern] [COUNT count]", sscan},
    {"SINTER", -2, kReadonly, kAllKeys, CommandGroup::kSet, "1.0.0", kSmallest,
     "Answers with the members that all sets have.", "key [key ...]", sinter},
    {"SINTERSTORE", -3, kWrite | kDenyOom, kAllKeys, CommandGroup::kSet, "1.0.0", kSmallest,
     "Stores the members that all sets have.", "destination key [key ...]", sinterstore},
    {"SINTERCARD", -3, kReadonly | kMovableKeys, {0, 0, 0}, CommandGroup::kSet, "7.0.0", kSmallest,
     "Counts the members that all sets have.", "numkeys key [key ...] [LIMIT limit]", sintercard,
     keys_counted_at<1>},
    {"SUNION", -2, kReadonly, kAllKeys, CommandGroup::kSet, "1.0.0", kAllMembers,
     "Answers with the members that any set has.", "key [key ...]", sunion},
    {"SUNIONSTORE", -3, kWrite | kDenyOom, kAllKeys, CommandGroup::kSet, "1.0.0", kAllMembers,
     "Stores the members that any set has.", "destination key [key ...]", sunionstore},
    {"SUNIONCARD", -3, kReadonly | kMovableKeys, {0, 0, 0}, CommandGroup::kSet, "8.10.0",
     kAllMembers, "Counts the members that any set has.",
     "numkeys key [key ...] [APPROX] [LIMIT limit]", sunioncard, keys_counted_at<1>},
    {"SDIFF", -2, kReadonly, kAllKeys, CommandGroup::kSet, "1.0.0", kAllMembers,
     "Answers with the members of the first set that no other has.", "key [key ...]", sdiff},
    {"SDIFFSTORE", -3, kWrite | kDenyOom, kAllKeys, CommandGroup::kSet, "1.0.0", kAllMembers,
     "Stores the members of the first set that no other has.", "destination key [key ...]",
     sdiffstore},
    {"SDIFFCARD", -3, kReadonly | kMovableKeys, {0, 0, 0}, CommandGroup::kSet, "8.10.0",
     kAllMembers, "Counts the members of the first set that no other has.",
     "numkeys key [key ...] [LIMIT limit]", sdiffcard, keys_counted_at<1>},
};
// clang-format on

}  // namespace

const std::span<const CommandSpec> kSetCommands{kRows};

}  // namespace dyno
