// SPDX-License-Identifier: Apache-2.0
#include "engine/commands/command_reach.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "engine/keyspace/value.h"
#include "engine/paging/draws.h"
#include "engine/types/data_type.h"
#include "engine/types/hash/commands/field_options.h"
#include "engine/types/hash/hash.h"
#include "engine/types/list/commands/list_move.h"
#include "engine/types/set/commands/set_source.h"
#include "engine/types/shared/element_scan.h"
#include "engine/types/zset/commands/geo_arguments.h"
#include "engine/types/zset/commands/zset_move.h"
#include "engine/types/zset/commands/zset_query.h"
#include "engine/types/zset/paged_zset.h"
#include "protocol/contains.h"
#include "protocol/number.h"
#include "protocol/words.h"

namespace dyno {
namespace {

using Rule = void (*)(const CommandKey& key, Reach* reach);
using By = ZSetQuery::By;
using Search = GeoSearch::Kind;

// To find the pages of more elements one by one would keep the slot locked for too long.
constexpr uint64_t kPickedMax = 10'000;

// Unions, intersections and differences of sorted sets take sets, too.
bool combines(std::string_view name) {
  return name.starts_with("ZUNION") || name.starts_with("ZINTER") || name.starts_with("ZDIFF");
}

// False if the command refuses or replaces a value of that type without a look at it.
bool may_read(const CommandSpec& spec, Type type) {
  switch (spec.group) {
    case CommandGroup::kString:
    case CommandGroup::kBitmap:
    case CommandGroup::kHyperLogLog:
      return false;
    case CommandGroup::kHash:
      return type == Type::kHash;
    case CommandGroup::kList:
      return type == Type::kList;
    case CommandGroup::kSet:
      return type == Type::kSet;
    case CommandGroup::kSortedSet:
    case CommandGroup::kGeo:
      return type == Type::kZSet || (type == Type::kSet && combines(spec.name));
    case CommandGroup::kStream:
      return type == Type::kStream;
    default:
      return type_of_group(spec.group) == nullptr || spec.group == command_group(type);
  }
}

void nothing(const CommandKey&, Reach*) {}

template <Rule kRule>
void growing(const CommandKey& key, Reach* reach) {
  reach->note_growth();
  kRule(key, reach);
}

// --- Whole keys ---------------------------------------------------------------------------------

// The key at this index is replaced; the others are read.
template <size_t kIndex>
void replaced(const CommandKey& key, Reach* reach) {
  if (key.index != kIndex) reach->add_all();
}

// Only the first key is read; another one is replaced.
void first_read(const CommandKey& key, Reach* reach) {
  if (key.index == 1) reach->add_all();
}

// Pages move with their value, but replicas have to be told all elements.
void renamed(const CommandKey& key, Reach* reach) {
  if (key.index == 1 && key.is_recorded) reach->add_all();
}

// --- Fields and members -------------------------------------------------------------------------

template <size_t kIndex>
void element(const CommandKey& key, Reach* reach) {
  reach->add_element(key.args[kIndex]);
}

template <size_t kStep>
void elements(const CommandKey& key, Reach* reach) {
  for (size_t i = 2; i < key.args.size(); i += kStep) reach->add_element(key.args[i]);
}

// The same from the end. An option may be taken for an element, which does no harm.
template <size_t kStep>
void last_elements(const CommandKey& key, Reach* reach) {
  for (size_t past = key.args.size(); past > kStep + 1; past -= kStep) {
    reach->add_element(key.args[past - 1]);
  }
}

// key FIELDS numfields field [field ...]
void listed_fields(const CommandKey& key, Reach* reach) {
  for (const std::string_view field : key.args.subspan(4)) reach->add_element(field);
}

template <FieldOptions::Command kCommand>
void fields_with_options(const CommandKey& key, Reach* reach) {
  FieldOptions options{kCommand};
  if (!options.read(key.args, /*now_ms=*/0).empty()) return;
  // Pages hold no deadlines.
  if (options.deadline == FieldOptions::Deadline::kAt) return reach->add_all();
  for (size_t i = 0; i < options.items.size(); i += options.step()) {
    reach->add_element(options.items[i]);
  }
}

void moved_member(const CommandKey& key, Reach* reach) {
  if (key.index == 2) reach->note_growth();
  element<3>(key, reach);
}

void scanned(const CommandKey& key, Reach* reach) {
  ElementScan scan;
  const std::optional<uint64_t> cursor = parse_cursor(key.args[2]);
  scan.cursor = cursor ? ElementCursor::position_of(*cursor) : ElementScan::kEnd;
  const bool is_valid =
      scan.read_options(key.args, key.spec.name == "ZSCAN" ? "NOSCORES" : "NOVALUES").empty();
  if (!is_valid || scan.cursor >= ElementScan::kEnd) return;
  scan.set_window(reach->size());
  reach->add_positions(static_cast<uint32_t>(scan.cursor), *scan.window_end);
}

// key [count]; a negative count allows repetitions.
void drawn(const CommandKey& key, Reach* reach) {
  const int64_t count = key.args.size() > 2 ? parse_int64(key.args[2]).value_or(0) : 1;
  if (count == 0 || count == INT64_MIN || key.context == nullptr) return;
  const Draws::Wanted wanted{static_cast<uint64_t>(std::abs(count)), count < 0};
  // Beyond a third, many draws would repeat others.
  const bool are_many = wanted.count > std::clamp<uint64_t>(reach->size() / 3, 1, kPickedMax);
  // Another rack may give a deadline to an element of a paged value.
  if (are_many || next_element_deadline(reach->entry()) != kNoDeadline) return reach->add_all();
  Draws::add(*key.context, wanted, reach);
}

// --- Sets that are combined ---------------------------------------------------------------------

// The values of the keys from this argument on, null for missing ones. Empty if they are too many
// to be looked up for each that is paged.
std::vector<Entry*> values_from(size_t first, const CommandKey& key, int db) {
  constexpr size_t kKeysMax = 64;
  std::vector<int> indexes;
  std::vector<Entry*> values;
  if (!CommandTable::key_indexes(key.spec, key.args, &indexes) || indexes.size() > kKeysMax) {
    return values;
  }
  const Context& context = *key.context;
  for (const int index : indexes) {
    if (static_cast<size_t>(index) < first) continue;
    const std::string_view name = key.args[static_cast<size_t>(index)];
    const uint64_t* word = context.keyspace.find_word(context.hash(name), db, name);
    Entry* value = word == nullptr ? nullptr : EntryTable::node(*word);
    values.push_back(value != nullptr && value->is_expired(context.now_ms) ? nullptr : value);
  }
  return values;
}

// The sources are the keys from argument kFirst on: see set_source.h.
template <size_t kFirst, bool kIntersects>
void looked_up(const CommandKey& key, Reach* reach) {
  if (key.index < kFirst || key.context == nullptr) return;
  const std::vector<Entry*> sets = values_from(kFirst, key, reach->entry()->db());
  if (sets.empty()) return reach->add_all();
  const bool is_empty = kIntersects ? contains(sets, nullptr) : sets.front() == nullptr;
  if (is_empty) return;
  bool has_cold = false;
  for (const Entry* set : sets) {
    if (set == nullptr) continue;
    if (!may_read(key.spec, set->type())) return;  // The command fails.
    has_cold |= set->encoding() == Encoding::kCold;
  }
  if (has_cold) return reach->note_undecided();
  const SetSource walked{kIntersects ? std::ranges::min(sets, SetSource::is_smaller) : sets[0]};
  if (walked.size() > std::min(reach->size() - 1, kPickedMax)) return reach->add_all();
  if (walked.is_partly_away()) return reach->note_undecided();
  walked.for_all([reach](std::string_view member, double) {
    reach->add_element(member);
    return true;
  });
}

// --- The ends of lists and sorted sets ----------------------------------------------------------

void add_end(bool is_first, std::string_view count, Reach* reach) {
  const int64_t wanted = std::max<int64_t>(parse_int64(count).value_or(0), 0);
  reach->add_end(is_first, static_cast<uint64_t>(wanted));
}

template <bool kIsFirst>
void one_end(const CommandKey&, Reach* reach) {
  add_end(kIsFirst, "1", reach);
}

// key [count]
template <bool kIsFirst>
void counted_end(const CommandKey& key, Reach* reach) {
  add_end(kIsFirst, key.args.size() > 2 ? key.args[2] : "1", reach);
}

// ... (LEFT | RIGHT | MIN | MAX) [COUNT count]
void named_end(const CommandKey& key, Reach* reach) {
  const Args last = key.args.last(3);
  const bool has_count = is_word(last[1], "COUNT") && parse_int64(last[2]);
  const std::string_view end = has_count ? last[0] : last[2];
  add_end(is_word(end, "LEFT") || is_word(end, "MIN"), has_count ? last[2] : "1", reach);
}

// source destination [(LEFT | RIGHT) (LEFT | RIGHT)] [timeout]
void moved_item(const CommandKey& key, Reach* reach) {
  if (key.index == 2) return reach->note_growth();
  add_end(key.args.size() > 4 && is_word(key.args[3], "LEFT"), "1", reach);
}

void moved_items(const CommandKey& key, Reach* reach) {
  if (key.index == 2) return reach->note_growth();
  ListMove move;
  if (!move.read(key.args).empty()) return;
  reach->add_end(move.from == ListEnd::kHead, move.taken_from(reach->size()));
}

// --- Ranges -------------------------------------------------------------------------------------

std::optional<RankRange> read_items(std::string_view start, std::string_view stop, uint64_t size) {
  const std::optional<int64_t> first = parse_int64(start);
  const std::optional<int64_t> last = parse_int64(stop);
  if (!first || !last) return std::nullopt;
  return RankRange::between(*first, *last, size);
}

// From the index at argument 2 to the one at this argument.
template <size_t kStop>
void items(const CommandKey& key, Reach* reach) {
  reach->add_ranks(read_items(key.args[2], key.args[kStop], reach->size()).value_or(RankRange{}));
}

void trimmed(const CommandKey& key, Reach* reach) {
  const std::optional<RankRange> kept = read_items(key.args[2], key.args[3], reach->size());
  if (!kept) return;
  reach->add_cut(kept->first);
  reach->add_cut(kept->first + kept->count);
}

void ranked(const CommandKey& key, Reach* reach) {
  reach->add_element(key.args[2]);
  if (const std::optional<double> score = ZSetView(reach->entry()).score(key.args[2])) {
    reach->add_cut(PagedZSet::boundary(*score, key.args[2]));
  }
}

// Adds what is needed to find the ranks of the query's ends. False if the arguments are invalid.
bool add_ends(Args args, ZSetQuery* query, Reach* reach) {
  if (!query->read(args).empty()) return false;
  if (query->by == By::kScore) {
    reach->add_cut(PagedZSet::boundary(query->low_score));
    reach->add_cut(PagedZSet::boundary(query->high_score));
  } else if (query->by == By::kLex) {
    const PagedZSet set(ZSetView(reach->entry()).large());
    reach->add_cut(set.boundary(query->low_text));
    reach->add_cut(set.boundary(query->high_text));
  }
  return true;
}

template <By kBy>
void counted(const CommandKey& key, Reach* reach) {
  ZSetQuery query{.by = kBy};
  (void)add_ends(key.args.subspan(2), &query, reach);
}

void add_query(Args args, ZSetQuery query, Reach* reach) {
  if (!add_ends(args, &query, reach) || reach->missing() != 0) return;
  reach->add_ranks(query.find_in(ZSetView(reach->entry())));
}

template <By kBy, bool kReverse = false>
void range(const CommandKey& key, Reach* reach) {
  add_query(key.args.subspan(2), {.by = kBy, .reverse = kReverse}, reach);
}

// The range of the key at this index, of the kind that the options give.
template <size_t kIndex>
void any_range(const CommandKey& key, Reach* reach) {
  if (key.index == kIndex) add_query(key.args.subspan(kIndex + 1), {.is_fixed = false}, reach);
}

// The destination of ZMOVE needs the pages of the members that it gets.
void add_arriving(const CommandKey& key, const ZSetQuery& range, Reach* reach) {
  if (key.context == nullptr) return;
  const SetSource source{values_from(1, key, reach->entry()->db()).front()};
  if (source.entry == nullptr || source.entry->type() != Type::kZSet) return;
  if (source.entry->encoding() == Encoding::kCold) return reach->note_undecided();
  if (source.is_partly_away()) return reach->add_all();
  const ZSetView set(source.entry);
  const RankRange ranks = range.find_in(set);
  if (ranks.count > kPickedMax) return reach->add_all();
  set.for_each(ranks.first, ranks.count, /*reverse=*/false, [reach](std::string_view member) {
    reach->add_element(member);
    return true;
  });
}

void moved_scored(const CommandKey& key, Reach* reach) {
  ZSetMove move;
  if (!move.read(key.args).empty()) return;
  if (key.index == 2) reach->note_growth();
  for (const std::string_view member : move.members) reach->add_element(member);
  if (!move.members.empty()) return;
  if (key.index == 2) return add_arriving(key, move.range, reach);
  if (!move.bounds.empty()) return add_query(move.bounds, move.range, reach);
  reach->add_end(!move.range.reverse, static_cast<uint64_t>(move.range.stop) + 1);
}

// The cells around the centre of a search. A member at the centre is read first.
template <Search kKind>
void around(const CommandKey& key, Reach* reach) {
  GeoSearch search{kKind, (key.spec.flags & kWrite) != 0};
  if (key.index != search.source_index()) return;
  const auto score_of = [reach](std::string_view member) {
    reach->add_element(member);
    const std::optional<double> score = ZSetView(reach->entry()).score(member);
    // The reading goes on to the other members while one may still be on disk.
    return reach->missing() != 0 ? std::optional(0.0) : score;
  };
  if (!search.read(key.args, score_of).empty() || reach->missing() != 0) return;
  for (const geohash::ScoreRange& range : search.ranges()) {
    reach->add_stretch(PagedZSet::boundary(ScoreBound{range.min, false}),
                       PagedZSet::boundary(ScoreBound{range.end, false}));
  }
}

// --- The table ----------------------------------------------------------------------------------

// clang-format off
const std::unordered_map<std::string_view, Rule> kRules = {
    {"EXPIRE", nothing}, {"EXPIREAT", nothing}, {"PEXPIRE", nothing}, {"PEXPIREAT", nothing},
    {"PERSIST", nothing}, {"WATCH", nothing}, {"MEMORY|USAGE", nothing},
    {"OBJECT|ENCODING", nothing}, {"OBJECT|REFCOUNT", nothing},
    {"BLESS|SET", nothing}, {"BLESS|CLEAR", nothing}, {"EXEC", nothing},
    {"RENAME", renamed}, {"RENAMENX", renamed}, {"MOVE", renamed},
    {"COPY", replaced<2>}, {"RESTORE", replaced<1>}, {"SORT", first_read},

    {"HLEN", nothing}, {"HSCAN", scanned}, {"HRANDFIELD", drawn},
    {"HGET", element<2>}, {"HEXISTS", element<2>}, {"HSTRLEN", element<2>},
    {"HMGET", elements<1>}, {"HDEL", elements<1>},
    {"HSET", growing<elements<2>>}, {"HMSET", growing<elements<2>>},
    {"HSETNX", growing<element<2>>}, {"HGETDEL", listed_fields},
    {"HGETEX", fields_with_options<FieldOptions::Command::kGet>},
    {"HSETEX", growing<fields_with_options<FieldOptions::Command::kSet>>},
    {"HINCRBY", growing<element<2>>}, {"HINCRBYFLOAT", growing<element<2>>},

    {"SCARD", nothing}, {"SSCAN", scanned}, {"SPOP", drawn}, {"SRANDMEMBER", drawn},
    {"SISMEMBER", element<2>}, {"SMISMEMBER", elements<1>},
    {"SADD", growing<elements<1>>}, {"SREM", elements<1>}, {"SMOVE", moved_member},
    {"STTL", listed_fields}, {"SPTTL", listed_fields}, {"SPERSIST", listed_fields},
    {"SEXPIRETIME", listed_fields}, {"SPEXPIRETIME", listed_fields},
    {"SADDEX", growing<fields_with_options<FieldOptions::Command::kAdd>>},
    {"SINTER", looked_up<1, true>}, {"SINTERCARD", looked_up<2, true>},
    {"SINTERSTORE", looked_up<2, true>}, {"SUNIONSTORE", replaced<1>},
    {"SDIFF", looked_up<1, false>}, {"SDIFFSTORE", looked_up<2, false>},
    {"SDIFFCARD", looked_up<2, false>},

    {"LLEN", nothing},
    {"LPUSH", growing<nothing>}, {"LPUSHX", growing<nothing>},
    {"RPUSH", growing<nothing>}, {"RPUSHX", growing<nothing>},
    {"LPOP", counted_end<true>}, {"RPOP", counted_end<false>},
    {"BLPOP", one_end<true>}, {"BRPOP", one_end<false>},
    {"LMPOP", named_end}, {"BLMPOP", named_end},
    {"LMOVE", moved_item}, {"BLMOVE", moved_item},
    {"LMOVEM", moved_items}, {"BLMOVEM", moved_items},
    {"RPOPLPUSH", moved_item}, {"BRPOPLPUSH", moved_item},
    {"LINDEX", items<2>}, {"LSET", items<2>}, {"LRANGE", items<3>}, {"LTRIM", trimmed},

    {"ZCARD", nothing}, {"ZSCAN", scanned}, {"ZRANDMEMBER", drawn},
    {"ZSCORE", element<2>}, {"ZMSCORE", elements<1>}, {"ZREM", elements<1>},
    {"ZADD", growing<last_elements<2>>}, {"ZINCRBY", growing<last_elements<2>>},
    {"ZRANK", ranked}, {"ZREVRANK", ranked},
    {"ZPOPMIN", counted_end<true>}, {"ZPOPMAX", counted_end<false>},
    {"BZPOPMIN", one_end<true>}, {"BZPOPMAX", one_end<false>},
    {"ZMPOP", named_end}, {"BZMPOP", named_end},
    {"ZMOVE", moved_scored}, {"BZMOVE", moved_scored}, {"ZMOVEMEMBER", moved_scored},
    {"ZCOUNT", counted<By::kScore>}, {"ZLEXCOUNT", counted<By::kLex>},
    {"ZRANGE", any_range<1>}, {"ZRANGESTORE", any_range<2>},
    {"ZREVRANGE", range<By::kRank, true>}, {"ZREMRANGEBYRANK", range<By::kRank>},
    {"ZRANGEBYSCORE", range<By::kScore>}, {"ZREMRANGEBYSCORE", range<By::kScore>},
    {"ZREVRANGEBYSCORE", range<By::kScore, true>},
    {"ZRANGEBYLEX", range<By::kLex>}, {"ZREMRANGEBYLEX", range<By::kLex>},
    {"ZREVRANGEBYLEX", range<By::kLex, true>},
    {"ZINTER", looked_up<2, true>}, {"ZINTERCARD", looked_up<2, true>},
    {"ZINTERSTORE", looked_up<3, true>}, {"ZUNIONSTORE", replaced<1>},
    {"ZDIFF", looked_up<2, false>}, {"ZDIFFSTORE", looked_up<3, false>},

    {"GEOADD", growing<last_elements<3>>},
    {"GEOSEARCH", around<Search::kSearch>}, {"GEOSEARCHSTORE", around<Search::kSearchStore>},
    {"GEORADIUS", around<Search::kRadius>}, {"GEORADIUS_RO", around<Search::kRadius>},
    {"GEORADIUSBYMEMBER", around<Search::kRadiusMember>},
    {"GEORADIUSBYMEMBER_RO", around<Search::kRadiusMember>},
    {"GEOPOS", elements<1>}, {"GEOHASH", elements<1>}, {"GEODIST", elements<1>},
};
// clang-format on

}  // namespace

void add_command(const CommandKey& key, Reach* reach) {
  // The commands of a script come here one by one.
  if ((key.spec.flags & kRunsScript) != 0) return;
  if (!may_read(key.spec, reach->entry()->type())) return;
  if (key.spec.group == CommandGroup::kStream || type_of_group(key.spec.group) != nullptr) {
    return paging_of(reach->entry()).add_command(key, reach);
  }
  const auto rule = kRules.find(key.spec.name);
  rule == kRules.end() ? reach->add_all() : rule->second(key, reach);
}

}  // namespace dyno
