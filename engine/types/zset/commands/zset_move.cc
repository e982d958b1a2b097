// SPDX-License-Identifier: Apache-2.0
#include "engine/types/zset/commands/zset_move.h"

#include <unordered_set>

#include "engine/execution/blocking.h"
#include "engine/keyspace/name_hash.h"
#include "protocol/check.h"
#include "protocol/number.h"
#include "protocol/words.h"

namespace dyno {
namespace {

constexpr KeyEvent kMovedAway{"zrem", kZSetEvent, KeyEvent::Gone::kAlsoDel};

MemberList members_in_range(ZSetView source, const ZSetQuery& range) {
  MemberList chosen;
  const RankRange ranks = range.find_in(source);
  source.for_each(ranks.first + (range.reverse ? ranks.count - 1 : 0), ranks.count, range.reverse,
                  [&chosen](std::string_view member, double score) {
                    chosen.add(member, score, /*lives=*/false);
                    return true;
                  });
  return chosen;
}

MemberList named_members(ZSetView source, ZSetView target, const ZSetMove& move) {
  const std::optional<bool> wanted = move.must_be_in_destination;
  std::unordered_set<std::string_view, NameHash> named;
  MemberList chosen;
  for (const std::string_view member : move.members) {
    const std::optional<double> score = source.score(member);
    if (!score || (wanted && *wanted != target.score(member).has_value())) continue;
    if (named.insert(member).second) chosen.add(member, *score, /*lives=*/true);
  }
  return chosen;
}

// REQUIRES: the source is a sorted set, and not the destination.
void move_scored(Context& c, Key& source, const ZSetMove& move) {
  Key target(c, c.args[2], Key::Use::kWrite);
  if (!target.allows(Type::kZSet)) return;
  source.find();
  ZSet from(source);
  ZSet to(target);
  const MemberList chosen = move.members.empty() ? members_in_range(from.view(), move.range)
                                                 : named_members(from.view(), to.view(), move);
  const std::vector<MemberList::Item>& items = chosen.items();
  if (items.empty()) return c.reply.null_array();
  to.expect(items.size(), items.front().member.size());
  c.reply.array(items.size());
  for (const auto& [member, score] : items) {
    to.put(to.find(member), member, score);
    c.reply.array(2);
    c.reply.bulk(member);
    c.reply.number(score);
  }
  target.changed(events::kScoreAdd);
  source.find();
  if (move.members.empty()) {
    from.erase_range(move.range.find_in(from.view()).first, items.size());
  } else {
    for (const MemberList::Item& item : items) from.erase(from.find(item.member), item.member);
  }
  source.changed(kMovedAway);
}

void serve_scored(Context& c, Args names) {
  ZSetMove move;
  DYNO_CHECK(move.read(c.args).empty());
  Key source(c, names.front(), Key::Use::kWrite);
  move_scored(c, source, move);
}

}  // namespace

std::string_view ZSetMove::read(Args args) {
  if (is_word(args[0], "ZMOVEMEMBER")) return read_members(args.subspan(3));
  return read_range(args.subspan(3), /*blocks=*/is_word(args[0], "BZMOVE"));
}

std::string_view ZSetMove::read_range(Args rest, bool blocks) {
  const bool is_by_score = !blocks && is_word(rest[0], "BYSCORE") && rest.size() >= 3;
  range.reverse = is_word(rest[0], "MAX");
  if (is_by_score) {
    range.by = ZSetQuery::By::kScore;
    bounds = rest.subspan(1, 2);
    if (const std::string_view error = range.read(bounds); !error.empty()) return error;
  } else if (!range.reverse && !is_word(rest[0], "MIN")) {
    return errors::kSyntax;
  }
  rest = rest.subspan(1 + bounds.size() + (blocks ? 1 : 0));
  if (rest.empty()) return {};
  if (rest.size() != 2 || !is_word(rest[0], "COUNT")) return errors::kSyntax;
  const int64_t count = parse_int64(rest[1]).value_or(0);
  if (count < 1) return "ERR count should be greater than 0";
  if (is_by_score) {
    range.limit = count;
  } else {
    range.stop = count - 1;
  }
  return {};
}

std::string_view ZSetMove::read_members(Args rest) {
  for (size_t at = 0; at < rest.size(); ++at) {
    const bool is_xx = is_word(rest[at], "XX");
    if (is_xx || is_word(rest[at], "NX")) {
      if (must_be_in_destination == !is_xx) {
        return "ERR XX and NX options at the same time are not compatible";
      }
      must_be_in_destination = is_xx;
      continue;
    }
    if (!is_word(rest[at], "MEMBERS") || !members.empty() || at + 1 == rest.size()) {
      return errors::kSyntax;
    }
    const int64_t count = parse_int64(rest[++at]).value_or(0);
    if (count < 1) return "ERR Number of members must be a positive integer";
    if (static_cast<uint64_t>(count) >= rest.size() - at) return errors::kSyntax;
    members = rest.subspan(at + 1, static_cast<size_t>(count));
    at += members.size();
  }
  return members.empty() ? errors::kSyntax : "";
}

void zmove(Context& c) {
  ZSetMove move;
  if (const std::string_view error = move.read(c.args); !error.empty()) return c.error(error);
  Key source(c, c.args[1], Key::Use::kWrite);
  if (!source.allows(Type::kZSet)) return;
  if (!source.exists() || c.args[1] == c.args[2]) return c.reply.null_array();
  move_scored(c, source, move);
}

void bzmove(Context& c) {
  ZSetMove move;
  if (const std::string_view error = move.read(c.args); !error.empty()) return c.error(error);
  double timeout_s = 0;
  if (!read_timeout(c, c.args[ZSetMove::kTimeoutIndex], &timeout_s)) return;
  Key source(c, c.args[1], Key::Use::kWrite);
  if (!source.allows(Type::kZSet)) return;
  if (c.args[1] == c.args[2]) return c.reply.null_array();
  if (source.exists() && !is_owed(source)) return move_scored(c, source, move);
  block(c, {.keys = c.args.subspan(1, 1),
            .type = Type::kZSet,
            .timeout_s = timeout_s,
            .destination = c.args[2],
            .has_destination = true,
            .serve = serve_scored});
}

}  // namespace dyno
