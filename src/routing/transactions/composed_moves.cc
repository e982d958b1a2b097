// SPDX-License-Identifier: Apache-2.0
#include "src/routing/transactions/composed_moves.h"

#include <algorithm>
#include <unordered_set>
#include <utility>

#include "engine/keyspace/name_hash.h"
#include "engine/types/list/commands/list_move.h"
#include "engine/types/zset/commands/zset_move.h"
#include "protocol/check.h"
#include "protocol/resp_item.h"
#include "protocol/resp_reply.h"
#include "protocol/words.h"
#include "src/peers/serving/request_text.h"

namespace dyno {
namespace {

// The strings, doubles and nulls of a reply, however its arrays are nested.
std::vector<std::optional<std::string_view>> leaves_of(std::string_view reply) {
  std::vector<std::optional<std::string_view>> leaves;
  while (const std::optional<RespItem> item = take_resp_item(&reply)) {
    if (item->is_aggregate()) continue;
    const bool is_null = item->kind == '_' || item->count < 0;
    leaves.push_back(is_null ? std::nullopt : std::optional(item->text));
  }
  return leaves;
}

class ComposedMove {
 public:
  ComposedMove(LockedSteps& steps, const CommandSpec& spec, Args args, std::string_view if_empty)
      : steps_(steps), spec_(spec), args_(args), if_empty_(if_empty) {}

  std::string run() {
    if (spec_.group == CommandGroup::kSortedSet) return move_scored();
    return spec_.name.ends_with("LMOVEM") ? move_elements() : move_element();
  }

 private:
  struct Scored {
    std::string_view member;
    std::string_view score;
  };

  [[nodiscard]] std::string_view source() const { return args_[1]; }
  [[nodiscard]] std::string_view destination() const { return args_[2]; }

  // The replies; or nothing, if the client waits and has to leave the source to those before it.
  std::optional<std::vector<std::string>> look(std::vector<StepWords> looks) {
    if (steps_.session().wait_id == 0) {
      return looks.size() == 1 ? std::vector{steps_.run(looks.front())} : steps_.run_all(looks);
    }
    const bool is_list = spec_.group == CommandGroup::kList;
    looks.push_back({"RING", "AWAIT", is_list ? "LIST" : "ZSET", source(), "0"});
    std::vector<std::string> seen = steps_.run_all(looks);
    if (is_null_reply(seen.back())) return std::nullopt;
    return seen;
  }

  // Returns `reply`, unless a step fails.
  std::string write(const StepWords& addition, const StepWords& removal, std::string reply) {
    std::string done = steps_.run(addition);
    if (!is_error_reply(done)) done = after_write(steps_.run(removal));
    return is_error_reply(done) ? std::move(done) : std::move(reply);
  }

  std::string move_element() {
    const bool has_ends = spec_.name.ends_with("LMOVE");
    const bool from_left = has_ends && is_word(args_[3], "LEFT");
    const bool to_left = !has_ends || is_word(args_[4], "LEFT");
    const auto seen = look({{"LINDEX", source(), from_left ? "0" : "-1"}});
    if (!seen || is_null_reply(seen->front())) return if_empty_;
    const std::optional<std::string_view> element = bulk_of_reply(seen->front());
    if (!element) return seen->front();
    return write({to_left ? "LPUSH" : "RPUSH", destination(), *element},
                 {from_left ? "LPOP" : "RPOP", source()}, seen->front());
  }

  std::string move_elements() {
    ListMove move;
    DYNO_CHECK(move.read(args_).empty());
    const auto length = look({{"LLEN", source()}});
    if (!length) return if_empty_;
    const std::optional<int64_t> size = integer_of_reply(length->front());
    if (!size) return length->front();
    const uint64_t count = move.taken_from(static_cast<uint64_t>(*size));
    if (count == 0) return if_empty_;
    const bool from_left = move.from == ListEnd::kHead;
    const std::string taken = std::to_string(count);
    const std::string inner = from_left ? std::to_string(count - 1) : "-" + taken;
    std::string found = steps_.run(from_left ? StepWords{"LRANGE", source(), "0", inner}
                                             : StepWords{"LRANGE", source(), inner, "-1"});
    if (is_error_reply(found)) return found;
    StepWords elements;
    for (const auto& leaf : leaves_of(found)) elements.push_back(leaf.value_or(""));
    if (elements.empty()) return if_empty_;
    if (move.reverses) std::ranges::reverse(elements);
    ByteBuffer bytes;
    Reply reply(&bytes, steps_.session().protocol);
    reply.array(elements.size());
    for (const std::string_view element : elements) reply.bulk(element);
    const bool to_left = move.to == ListEnd::kHead;
    if (to_left) std::ranges::reverse(elements);
    elements.insert(elements.begin(), {to_left ? "LPUSH" : "RPUSH", destination()});
    return write(elements, {from_left ? "LPOP" : "RPOP", source(), taken},
                 std::string(bytes.view()));
  }

  std::string move_scored() {
    ZSetMove move;
    DYNO_CHECK(move.read(args_).empty());
    const std::string last =
        std::to_string(move.bounds.empty() ? move.range.stop : move.range.limit);
    StepWords of_source = {"ZRANGE", source(), "0", last, "WITHSCORES"};
    StepWords of_destination = {"ZCARD", destination()};
    if (!move.members.empty()) {
      of_source = scores_of(source(), move.members);
      if (move.must_be_in_destination) of_destination = scores_of(destination(), move.members);
    } else if (!move.bounds.empty()) {
      of_source = {"ZRANGE", source(), move.bounds[0], move.bounds[1], "BYSCORE",
                   "LIMIT",  "0",      last,           "WITHSCORES"};
    } else if (move.range.reverse) {
      of_source.emplace_back("REV");
    }
    const auto seen = look({of_source, {"ZCARD", source()}, of_destination});
    if (!seen || integer_of_reply((*seen)[1]) == 0) return if_empty_;
    const auto error = std::ranges::find_if(*seen, is_error_reply);
    if (error != seen->end()) return *error;
    return write_scored(move.members.empty() ? pairs_of(seen->front())
                                             : chosen_by(move, seen->front(), (*seen)[2]));
  }

  static StepWords scores_of(std::string_view key, Args members) {
    StepWords words = {"ZMSCORE", key};
    words.insert(words.end(), members.begin(), members.end());
    return words;
  }

  static std::vector<Scored> pairs_of(std::string_view range) {
    const auto leaves = leaves_of(range);
    std::vector<Scored> pairs;
    for (size_t i = 0; i + 1 < leaves.size(); i += 2) {
      pairs.push_back({leaves[i].value_or(""), leaves[i + 1].value_or("")});
    }
    return pairs;
  }

  static std::vector<Scored> chosen_by(const ZSetMove& move, std::string_view in_source,
                                       std::string_view in_destination) {
    const auto scores = leaves_of(in_source);
    const auto present = leaves_of(in_destination);
    const std::optional<bool> wanted = move.must_be_in_destination;
    std::unordered_set<std::string_view, NameHash> named;
    std::vector<Scored> pairs;
    for (size_t i = 0; i < scores.size(); ++i) {
      if (!scores[i] || (wanted && *wanted != present[i].has_value())) continue;
      if (named.insert(move.members[i]).second) pairs.push_back({move.members[i], *scores[i]});
    }
    return pairs;
  }

  std::string write_scored(const std::vector<Scored>& pairs) {
    if (pairs.empty()) return if_empty_;
    StepWords addition = {"ZADD", destination()};
    StepWords removal = {"ZREM", source()};
    ByteBuffer bytes;
    Reply reply(&bytes, steps_.session().protocol);
    reply.array(pairs.size());
    for (const auto& [member, score] : pairs) {
      addition.insert(addition.end(), {score, member});
      removal.push_back(member);
      reply.array(2);
      reply.bulk(member);
      reply.number(parse_double(score).value_or(0));
    }
    return write(addition, removal, std::string(bytes.view()));
  }

  LockedSteps& steps_;
  const CommandSpec& spec_;
  const Args args_;
  const std::string if_empty_;
};

}  // namespace

bool is_move(const CommandSpec& spec) {
  const bool has_order =
      spec.group == CommandGroup::kList || spec.group == CommandGroup::kSortedSet;
  return has_order &&
         (spec.name.find("MOVE") != spec.name.npos || spec.name.ends_with("RPOPLPUSH"));
}

std::string run_composed_move(LockedSteps& steps, const CommandSpec& spec, Args args,
                              std::string_view if_empty) {
  return ComposedMove(steps, spec, args, if_empty).run();
}

std::string after_write(std::string reply) {
  return is_error_reply(reply) ? std::string(Transaction::kUnknownError) : std::move(reply);
}

}  // namespace dyno
