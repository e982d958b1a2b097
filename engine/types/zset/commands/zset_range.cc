// SPDX-License-Identifier: Apache-2.0
//
// Commands that return, store, count or remove ranges of sorted sets (zset_query.h).
#include "engine/execution/command.h"
#include "engine/types/zset/commands/zset_query.h"
#include "engine/types/zset/zset.h"

namespace dyno {
namespace {

using By = ZSetQuery::By;

// Reads the query from argument `at` on. Replies with the error if it returns false.
bool read_query(Context& c, size_t at, ZSetQuery* query, bool stores = false) {
  const std::string_view error = query->read(c.args.subspan(at), stores);
  if (!error.empty()) c.error(error);
  return error.empty();
}

// --- ZRANGE and its kin -------------------------------------------------------------------------

void range_with(Context& c, ZSetQuery query) {
  if (!read_query(c, 2, &query)) return;
  Key key(c, c.args[1], Key::Use::kRead);
  if (!key.allows(Type::kZSet)) return;
  if (!key.exists()) return query.tells_missing ? c.reply.null_array() : c.reply.array(0);
  ZSetView set(key);
  const RankRange ranks = query.find_in(set);
  uint64_t from = query.reverse ? ranks.first + ranks.count - 1 : ranks.first;
  if (query.with_scores) {
    reply_pair_count(c.reply, ranks.count);
    set.for_each(from, ranks.count, query.reverse, [&](std::string_view member, double score) {
      reply_pair(c.reply, member, score);
      return true;
    });
  } else {
    c.reply.array(ranks.count);
    set.for_each(from, ranks.count, query.reverse, [&](std::string_view member) {
      c.reply.bulk(member);
      return true;
    });
  }
}

void zrange(Context& c) {
  range_with(c, {.is_fixed = false});
}
void zrevrange(Context& c) {
  range_with(c, {.by = By::kRank, .reverse = true});
}
void zrangebyscore(Context& c) {
  range_with(c, {.by = By::kScore});
}
void zrevrangebyscore(Context& c) {
  range_with(c, {.by = By::kScore, .reverse = true});
}
void zrangebylex(Context& c) {
  range_with(c, {.by = By::kLex});
}
void zrevrangebylex(Context& c) {
  range_with(c, {.by = By::kLex, .reverse = true});
}

void zrangestore(Context& c) {
  ZSetQuery query{.is_fixed = false};
  if (!read_query(c, 3, &query, /*stores=*/true)) return;
  MemberList members;
  {
    Key source(c, c.args[2], Key::Use::kRead);
    if (!source.allows(Type::kZSet)) return;
    if (source.exists()) {
      ZSetView set(source);
      const RankRange ranks = query.find_in(set);
      members.add_range(set, ranks.first, ranks.count, false);
    }
  }
  Key destination(c, c.args[1], Key::Use::kWrite);
  bool existed = destination.exists();
  ZSet::replace(destination, members);
  if (existed || destination.exists()) destination.changed();
  c.reply.integer(static_cast<int64_t>(members.items().size()));
}

// --- Counting and removing ----------------------------------------------------------------------

void count_with(Context& c, By by) {
  ZSetQuery query{.by = by};
  if (!read_query(c, 2, &query)) return;
  Key key(c, c.args[1], Key::Use::kRead);
  if (!key.allows(Type::kZSet)) return;
  c.reply.integer(static_cast<int64_t>(query.find_in(ZSetView(key)).count));
}

void zcount(Context& c) {
  count_with(c, By::kScore);
}
void zlexcount(Context& c) {
  count_with(c, By::kLex);
}

void remove_with(Context& c, By by) {
  ZSetQuery query{.by = by};
  if (!read_query(c, 2, &query)) return;
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.allows(Type::kZSet)) return;
  if (!key.exists()) return c.reply.integer(0);
  ZSet set(key);
  const RankRange ranks = query.find_in(set.view());
  set.erase_range(ranks.first, ranks.count);
  if (ranks.count > 0) key.changed();
  c.reply.integer(static_cast<int64_t>(ranks.count));
}

void zremrangebyrank(Context& c) {
  remove_with(c, By::kRank);
}
void zremrangebyscore(Context& c) {
  remove_with(c, By::kScore);
}
void zremrangebylex(Context& c) {
  remove_with(c, By::kLex);
}

constexpr KeyRange kFirstKey{1, 1, 1};
constexpr KeyRange kTwoKeys{1, 2, 1};
constexpr auto kGroup = CommandGroup::kSortedSet;
constexpr std::string_view kRangeTime =
    "O(log N + M) with N the size of the set and M the members returned";
constexpr std::string_view kRemoveTime =
    "O(log N + M) with N the size of the set and M the members removed";

// clang-format off
const CommandSpec kRows[] = {
    {"ZRANGE", -4, kReadonly, kFirstKey, kGroup, "1.2.0", kRangeTime,
     "Returns members of a sorted set within a range of ranks, scores or texts.",
     "key start stop [BYSCORE | BYLEX] [REV] [LIMIT offset count] [WITHSCORES] [XX]", zrange},
    {"ZREVRANGE", -4, kReadonly, kFirstKey, kGroup, "1.2.0", kRangeTime,
     "Returns members of a sorted set within a range of ranks, highest score first.",
     "key start stop [WITHSCORES] [XX]", zrevrange},
    {"ZRANGEBYSCORE", -4, kReadonly, kFirstKey, kGroup, "1.0.5", kRangeTime,
     "Returns members of a sorted set within a range of scores.",
     "key min max [WITHSCORES] [LIMIT offset count] [XX]", zrangebyscore},
    {"ZREVRANGEBYSCORE", -4, kReadonly, kFirstKey, kGroup, "2.2.0", kRangeTime,
     "Returns members of a sorted set within a range of scores, highest score first.",
     "key max min [WITHSCORES] [LIMIT offset count] [XX]", zrevrangebyscore},
    {"ZRANGEBYLEX", -4, kReadonly, kFirstKey, kGroup, "2.8.9", kRangeTime,
     "Returns members of a sorted set of equal scores within a range of texts.",
     "key min max [LIMIT offset count] [XX]", zrangebylex},
    {"ZREVRANGEBYLEX", -4, kReadonly, kFirstKey, kGroup, "2.8.9", kRangeTime,
     "Returns members of a sorted set of equal scores within a range of texts, last one first.",
     "key max min [LIMIT offset count] [XX]", zrevrangebylex},
    {"ZRANGESTORE", -5, kWrite | kDenyOom, kTwoKeys, kGroup, "6.2.0",
     "O(log N + M log M) with N the size of the set and M the members stored",
     "Stores a range of members of a sorted set in another key.",
     "dst src min max [BYSCORE | BYLEX] [REV] [LIMIT offset count]", zrangestore},
    {"ZCOUNT", 4, kReadonly | kFast, kFirstKey, kGroup, "2.0.0", "O(log N)",
     "Returns the number of members of a sorted set within a range of scores.", "key min max",
     zcount},
    {"ZLEXCOUNT", 4, kReadonly | kFast, kFirstKey, kGroup, "2.8.9", "O(log N)",
     "Returns the number of members of a sorted set of equal scores within a range of texts.",
     "key min max", zlexcount},
    {"ZREMRANGEBYRANK", 4, kWrite, kFirstKey, kGroup, "2.0.0", kRemoveTime,
     "Removes the members of a sorted set within a range of ranks.", "key start stop",
     zremrangebyrank},
    {"ZREMRANGEBYSCORE", 4, kWrite, kFirstKey, kGroup, "1.2.0", kRemoveTime,
     "Removes the members of a sorted set within a range of scores.", "key min max",
     zremrangebyscore},
    {"ZREMRANGEBYLEX", 4, kWrite, kFirstKey, kGroup, "2.8.9", kRemoveTime,
     "Removes the members of a sorted set of equal scores within a range of texts.", "key min max",
     zremrangebylex},
};
// clang-format on

}  // namespace

const std::span<const CommandSpec> kZSetRangeCommands{kRows};

}  // namespace dyno
