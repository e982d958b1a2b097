// SPDX-License-Identifier: Apache-2.0
//
// Sorted sets as priority queues: pops from either end, including those that wait until there is
// something to pop.
#include "engine/execution/blocking.h"

#include "engine/execution/command.h"
#include "engine/types/zset/commands/zset_move.h"
#include "engine/types/zset/zset.h"
#include "protocol/words.h"

namespace dyno {
namespace {

enum class End : uint8_t { kMin, kMax };

// The structure of the reply with the popped members.
enum class PopReply : uint8_t {
  kPairs,      // member, score, ...
  kNested,     // [member, score], ...
  kKeyPair,    // key, member, score
  kKeyNested,  // key, [[member, score], ...]
};

void announce(Reply& reply, PopReply form, std::string_view key, uint64_t count) {
  switch (form) {
    case PopReply::kPairs:
      return reply.array(count * 2);
    case PopReply::kNested:
      return reply.array(count);
    case PopReply::kKeyPair:
      reply.array(count * 2 + 1);
      return reply.bulk(key);
    case PopReply::kKeyNested:
      reply.array(2);
      reply.bulk(key);
      return reply.array(count);
  }
}

// Pops up to `count` members and replies with them. REQUIRES: the sorted set exists.
void pop(Key& key, End end, int64_t count, PopReply form) {
  Reply& reply = key.context().reply;
  ZSet set(key);
  uint64_t size = set.view().size();
  uint64_t popped = std::min(size, static_cast<uint64_t>(count));
  announce(reply, form, key.name(), popped);
  bool nested = form == PopReply::kNested || form == PopReply::kKeyNested;
  bool reverse = end == End::kMax;
  set.view().for_each(reverse ? size - 1 : 0, popped, reverse,
                      [&](std::string_view member, double score) {
                        if (nested) reply.array(2);
                        reply.bulk(member);
                        reply.number(score);
                        return true;
                      });
  set.erase_range(reverse ? size - popped : 0, popped);
  key.changed(reverse ? events::kPopMax : events::kPopMin);
}

void zpop(Context& c, End end) {
  if (c.args.size() > 3) return c.error(errors::kSyntax);
  bool has_count = c.args.size() == 3;
  int64_t count = 1;
  if (has_count) {
    std::optional<int64_t> value = parse_int64(c.args[2]);
    if (!value || *value < 0) return c.error(errors::kOutOfRangePositive);
    count = *value;
  }
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.allows(Type::kZSet)) return;
  if (!key.exists() || count == 0) return c.reply.array(0);
  bool nests = has_count && c.reply.version() == 3;
  pop(key, end, count, nests ? PopReply::kNested : PopReply::kPairs);
}

void zpopmin(Context& c) {
  zpop(c, End::kMin);
}
void zpopmax(Context& c) {
  zpop(c, End::kMax);
}

// --- ZMPOP --------------------------------------------------------------------------------------

// "numkeys key [key ...] (MIN | MAX) [COUNT count]" from argument `at` on.
struct MultiPop {
  Args keys;
  End end;
  int64_t count = 1;

  // Replies with the error if it returns false.
  [[nodiscard]] bool read(Context& c, size_t at);
};

bool MultiPop::read(Context& c, size_t at) {
  auto refuse = [&](std::string_view text) {
    c.error(text);
    return false;
  };
  std::optional<int64_t> key_count = parse_int64(c.args[at]);
  if (!key_count || *key_count < 1) return refuse(errors::kNumKeys);
  size_t behind = c.args.size() - at - 1;
  if (static_cast<uint64_t>(*key_count) >= behind) return refuse(errors::kSyntax);
  keys = c.args.subspan(at + 1, static_cast<size_t>(*key_count));
  size_t i = at + 1 + keys.size();
  if (is_word(c.args[i], "MIN")) {
    end = End::kMin;
  } else if (is_word(c.args[i], "MAX")) {
    end = End::kMax;
  } else {
    return refuse(errors::kSyntax);
  }
  if (++i == c.args.size()) return true;
  if (!is_word(c.args[i], "COUNT") || i + 1 == c.args.size()) return refuse(errors::kSyntax);
  std::optional<int64_t> value = parse_int64(c.args[i + 1]);
  if (!value || *value < 1) return refuse("ERR count should be greater than 0");
  count = *value;
  return i + 2 == c.args.size() || refuse(errors::kSyntax);
}

// Pops from the first key that exists, and returns false if none does. If that key is not a sorted
// set, replies with the error and returns true.
bool pop_first(Context& c, Args keys, End end, int64_t count, PopReply form) {
  for (std::string_view name : keys) {
    Key key(c, name, Key::Use::kWrite);
    if (!key.exists() || is_owed(key)) continue;
    if (key.allows(Type::kZSet)) pop(key, end, count, form);
    return true;
  }
  return false;
}

void zmpop(Context& c) {
  MultiPop wanted;
  if (!wanted.read(c, 1)) return;
  if (!pop_first(c, wanted.keys, wanted.end, wanted.count, PopReply::kKeyNested))
    c.reply.null_array();
}

// --- Waiting ------------------------------------------------------------------------------------

void serve_min(Context& c, Args names) {
  Key key(c, names.front(), Key::Use::kWrite);
  pop(key, End::kMin, 1, PopReply::kKeyPair);
}

void serve_max(Context& c, Args names) {
  Key key(c, names.front(), Key::Use::kWrite);
  pop(key, End::kMax, 1, PopReply::kKeyPair);
}

void serve_multi(Context& c, Args names) {
  MultiPop wanted;
  bool was_read = wanted.read(c, 2);
  DYNO_CHECK(was_read);
  Key key(c, names.front(), Key::Use::kWrite);
  pop(key, wanted.end, wanted.count, PopReply::kKeyNested);
}

void bzpop(Context& c, End end) {
  double timeout_s;
  if (!read_timeout(c, c.args.back(), &timeout_s)) return;
  Args keys = c.args.subspan(1, c.args.size() - 2);
  if (pop_first(c, keys, end, 1, PopReply::kKeyPair)) return;
  block(c, {.keys = keys,
            .type = Type::kZSet,
            .timeout_s = timeout_s,
            .serve = end == End::kMin ? serve_min : serve_max});
}

void bzpopmin(Context& c) {
  bzpop(c, End::kMin);
}
void bzpopmax(Context& c) {
  bzpop(c, End::kMax);
}

void bzmpop(Context& c) {
  MultiPop wanted;
  if (!wanted.read(c, 2)) return;
  double timeout_s;
  if (!read_timeout(c, c.args[1], &timeout_s)) return;
  if (pop_first(c, wanted.keys, wanted.end, wanted.count, PopReply::kKeyNested)) return;
  block(c,
        {.keys = wanted.keys, .type = Type::kZSet, .timeout_s = timeout_s, .serve = serve_multi});
}

constexpr KeyRange kFirstKey{1, 1, 1};
constexpr KeyRange kKeysBeforeTimeout{1, -2, 1};
constexpr KeyRange kSourceAndDestination{1, 2, 1};
constexpr auto kGroup = CommandGroup::kSortedSet;
constexpr std::string_view kPopTime =
    "O(log N + M) with N the size of the set and M the members popped";
constexpr std::string_view kMultiPopTime =
    "O(K + log N + M) with K the keys, N the size of the set and M the members popped";
constexpr std::string_view kMoveTime =
    "O(M log N) with N the size of the larger set and M the members moved";

const CommandSpec kRows[] = {
    {"ZPOPMIN", -2, kWrite | kFast, kFirstKey, kGroup, "5.0.0", kPopTime,
     "Removes and returns the members of a sorted set with the lowest scores.", "key [count]",
     zpopmin},
    {"ZPOPMAX", -2, kWrite | kFast, kFirstKey, kGroup, "5.0.0", kPopTime,
     "Removes and returns the members of a sorted set with the highest scores.", "key [count]",
     zpopmax},
    {"ZMPOP",
     -4,
     kWrite | kMovableKeys,
     {},
     kGroup,
     "7.0.0",
     kMultiPopTime,
     "Removes and returns members of the first sorted set among several keys that is not empty.",
     "numkeys key [key ...] (MIN | MAX) [COUNT count]",
     zmpop,
     keys_counted_at<1>},
    {"BZPOPMIN", -3, kWrite | kBlocking | kFast, kKeysBeforeTimeout, kGroup, "5.0.0", kMultiPopTime,
     "Removes and returns the member with the lowest score of the first sorted set that is not "
     "empty; waits while all are.",
     "key [key ...] timeout", bzpopmin},
    {"BZPOPMAX", -3, kWrite | kBlocking | kFast, kKeysBeforeTimeout, kGroup, "5.0.0", kMultiPopTime,
     "Removes and returns the member with the highest score of the first sorted set that is not "
     "empty; waits while all are.",
     "key [key ...] timeout", bzpopmax},
    {"BZMPOP",
     -5,
     kWrite | kBlocking | kMovableKeys,
     {},
     kGroup,
     "7.0.0",
     kMultiPopTime,
     "Removes and returns members of the first sorted set that is not empty; waits while all are.",
     "timeout numkeys key [key ...] (MIN | MAX) [COUNT count]",
     bzmpop,
     keys_counted_at<2>},
    {"ZMOVE", -4, kWrite | kDenyOom, kSourceAndDestination, kGroup, "8.12.0", kMoveTime,
     "Moves the lowest or highest members of a sorted set, or a range of scores, to another.",
     "source destination (MIN | MAX | BYSCORE min max) [COUNT count]", zmove},
    {"ZMOVEMEMBER", -6, kWrite | kDenyOom, kSourceAndDestination, kGroup, "8.12.0", kMoveTime,
     "Moves the named members of a sorted set to another.",
     "source destination [NX | XX] MEMBERS nummembers member [member ...]", zmove},
    {"BZMOVE", -5, kWrite | kDenyOom | kBlocking, kSourceAndDestination, kGroup, "8.12.0",
     kMoveTime,
     "Moves the lowest or highest members of a sorted set to another; waits while it is empty.",
     "source destination (MIN | MAX) timeout [COUNT count]", bzmove},
};

}  // namespace

const std::span<const CommandSpec> kZSetPopCommands{kRows};

}  // namespace dyno
