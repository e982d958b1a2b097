// SPDX-License-Identifier: Apache-2.0
// The checker on histories that are known to be good or bad, and against trying every order.
#include "tests/linearizability/checker.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <random>
#include <sstream>

#include "tests/linearizability/model.h"

namespace dyno::linearizability {
namespace {

// Commands are separated by ";", and the lines of a reply by spaces.
Operation done_at(int64_t begin, int64_t end, const std::string& commands, const std::string& reply,
                  int64_t connection = 0) {
  Operation operation{"k", {{}}, "", begin, end, Outcome::kDone, connection};
  std::istringstream words(commands);
  for (std::string word; words >> word;) {
    if (word == ";") {
      operation.commands.emplace_back();
    } else {
      operation.commands.back().push_back(word);
    }
  }
  std::istringstream lines(reply);
  for (std::string line; lines >> line;) operation.reply += line + "\r\n";
  return operation;
}

Operation undone_at(int64_t begin, int64_t end, const std::string& commands,
                    Outcome outcome = Outcome::kUnknown) {
  Operation operation = done_at(begin, end, commands, "");
  operation.outcome = outcome;
  return operation;
}

History one_by_one(const std::vector<std::pair<std::string, std::string>>& calls) {
  History history;
  for (const auto& [commands, reply] : calls) {
    const int64_t begin = 2 * std::ssize(history);
    history.push_back(reply == "?" ? undone_at(begin, kNever, commands)
                                   : done_at(begin, begin + 1, commands, reply));
  }
  return history;
}

bool is_good(const History& history) {
  return judge(history).kind == Verdict::Kind::kLinearizable;
}
bool is_bad(const History& history) {
  return judge(history).kind == Verdict::Kind::kViolated;
}

TEST_CASE("a read sees a write that overlaps it or not, but never goes back") {
  const Operation write = done_at(0, 10, "SET k a", "+OK");
  CHECK(is_good({write, done_at(1, 2, "GET k", "$-1"), done_at(3, 4, "GET k", "$1 a")}));
  CHECK(is_bad({write, done_at(1, 2, "GET k", "$1 a"), done_at(3, 4, "GET k", "$-1")}));
  CHECK(is_good({write, done_at(10, 12, "GET k", "$-1")}));
  CHECK(is_bad({write, done_at(11, 12, "GET k", "$-1")}));
}

TEST_CASE("a number, a lock and a job are given out once") {
  CHECK(is_good({done_at(0, 5, "INCR k", ":3"), done_at(1, 6, "INCRBY k 2", ":2")}));
  CHECK(is_bad({done_at(0, 5, "INCR k", ":1"), done_at(1, 6, "INCR k", ":1")}));
  CHECK(is_good({done_at(0, 5, "SET k a NX", "$-1"), done_at(1, 6, "SET k b NX", "+OK")}));
  CHECK(is_bad({done_at(0, 5, "SET k a NX", "+OK"), done_at(1, 6, "SET k b NX", "+OK")}));
  const Operation push = done_at(2, 3, "LPUSH k a", ":1");
  const Operation pop = done_at(0, 9, "BRPOP k 1", "*2 $1 k $1 a");
  CHECK(is_good({push, pop, done_at(4, 5, "RPOP k", "$-1")}));
  CHECK(is_bad({push, pop, done_at(4, 5, "RPOP k", "$1 a")}));
}

TEST_CASE("a refused write never shows, and an unknown one at most once and before its end") {
  const Operation read = done_at(8, 9, "GET k", "$1 a");
  const Operation later = done_at(4, 5, "SET k b", "+OK");
  CHECK(is_bad({undone_at(0, 1, "SET k a", Outcome::kRefused), read}));
  CHECK(is_good({undone_at(0, 1, "SET k a"), read}));
  CHECK(is_good({undone_at(0, 1, "SET k a"), done_at(8, 9, "GET k", "$-1")}));
  CHECK(is_good({undone_at(0, kNever, "SET k a"), later, read}));
  CHECK(is_bad({undone_at(0, 1, "SET k a"), later, read}));
  CHECK(is_bad({undone_at(10, kNever, "SET k a"), read}));
  CHECK(is_good(one_by_one({{"INCR k", "?"}, {"INCR k", ":1"}, {"INCR k", ":3"}})));
  CHECK(is_bad(one_by_one({{"INCR k", "?"}, {"INCR k", ":2"}, {"INCR k", ":4"}})));
}

TEST_CASE("a pipeline keeps its order, and a transaction is all or nothing") {
  CHECK(is_good({done_at(0, 5, "INCR k", ":2", 1), done_at(0, 5, "INCR k", ":1", 2)}));
  CHECK(is_bad({done_at(0, 5, "INCR k", ":2", 1), done_at(0, 5, "INCR k", ":1", 1)}));
  const Operation both = undone_at(0, kNever, "INCR a ; INCR b");
  CHECK(is_good({both, done_at(1, 2, "GET a ; GET b", "*2 $1 1 $1 1")}));
  CHECK(is_bad({both, done_at(1, 2, "GET a ; GET b", "*2 $1 1 $-1")}));
}

TEST_CASE("hashes, sets, sorted sets and parts of strings have the replies of Redis") {
  const std::vector<std::pair<std::string, std::string>> calls = {
      {"HSET k f 1", ":1"},
      {"HSET k f 2", ":0"},
      {"HINCRBY k f -2", ":0"},
      {"HGET k f", "$1 0"},
      {"SADD k a", "-WRONGTYPE"},
      {"HDEL k f", ":1"},
      {"SADD k a b a", ":2"},
      {"SMEMBERS k", "*2 $1 b $1 a"},
      {"SREM k a", ":1"},
      {"SISMEMBER k a", ":0"},
      {"DEL k", ":1"},
      {"ZADD k 5 a", ":1"},
      {"ZADD k 4 a", ":0"},
      {"ZADD k GT 3 a", ":0"},
      {"ZSCORE k a", "$1 4"},
      {"ZINCRBY k -1 b", "$2 -1"},
      {"ZPOPMIN k", "*2 $1 b $2 -1"},
      {"ZREM k a", ":1"},
      {"APPEND k abc", ":3"},
      {"SETRANGE k 2 xy", ":4"},
      {"GETRANGE k 1 -1", "$3 bxy"},
  };
  CHECK(is_good(one_by_one(calls)));
  for (size_t i = 0; i < calls.size(); ++i) {
    CAPTURE(calls[i].first);
    auto changed = calls;
    changed[i].second = ":7";
    CHECK(is_bad(one_by_one(changed)));
  }
}

TEST_CASE("each command has the reply of Redis, and no other") {
  const History history = one_by_one({
      {"SET k a NX GET", "$-1"},
      {"SET k b GET", "$1 a"},
      {"INCR k", "-ERR"},
      {"LPUSH k a", "-WRONGTYPE"},
      {"GETDEL k", "$1 b"},
      {"DEL k", ":0"},
      {"LINSERT k AFTER a b", ":0"},
      {"LPUSH k a b a c", ":4"},
      {"LINSERT k AFTER x y", ":-1"},
      {"LINSERT k BEFORE b d", ":5"},
      {"LREM k -1 a", ":1"},
      {"LTRIM k 1 -2", "+OK"},
      {"LRANGE k 0 -1", "*2 $1 a $1 d"},
      {"DEL k", ":1"},
      {"XREADGROUP GROUP g c COUNT 1 STREAMS k >", "-NOGROUP"},
      {"XGROUP CREATE k g $ MKSTREAM", "+OK"},
      {"XGROUP CREATE k g 0", "-BUSYGROUP"},
      {"XADD k * f a", "$3 1-0"},
      {"XADD k MAXLEN 1 * f b", "$3 1-1"},
      {"XREADGROUP GROUP g c COUNT 1 STREAMS k >", "*1 *2 $1 k *1 *2 $3 1-1 *2 $1 f $1 b"},
      {"XREADGROUP GROUP g c COUNT 1 STREAMS k >", "*-1"},
      {"XACK k g 1-0 1-1", ":1"},
      {"XACK k g 1-1", ":0"},
  });
  CHECK(is_good(history));
  for (size_t at = 0; at < history.size(); ++at) {
    History changed = history;
    changed[at].reply = ":7\r\n";
    CHECK(is_bad(changed));
  }
}

TEST_CASE("ids of a stream ascend, also one that only its reader has seen") {
  CHECK(is_bad(one_by_one({{"XADD k * f a", "$4 10-0"}, {"XADD k * f b", "$3 9-0"}})));
  const auto with_id = [](const std::string& id) {
    return one_by_one({
        {"XGROUP CREATE k g 0 MKSTREAM", "+OK"},
        {"XADD k * f a", "?"},
        {"XADD k * f b", "$3 5-0"},
        {"XREADGROUP GROUP g c COUNT 1 STREAMS k >", "*1 *2 $1 k *1 *2 $3 " + id + " *2 $1 f $1 a"},
        {"XACK k g " + id, ":1"},
    });
  };
  CHECK(is_good(with_id("4-0")));
  CHECK(is_bad(with_id("6-0")));
}

TEST_CASE("what cannot be judged does not pass") {
  History history;
  for (int at = 0; at < 10; ++at) {
    history.push_back(done_at(0, 1, "SET k v" + std::to_string(at), "+OK"));
  }
  CHECK(is_good(history));
  CHECK(judge(history, 100).kind == Verdict::Kind::kUndecided);
  CHECK(judge({done_at(0, 1, "SET k a XX", "$-1")}).kind == Verdict::Kind::kMalformed);
  CHECK(judge({done_at(0, 1, "GET k", "$5 a")}).kind == Verdict::Kind::kMalformed);
}

TEST_CASE("many unknown pushes that nobody sees are decided") {
  std::vector<std::pair<std::string, std::string>> calls;
  for (int at = 0; at < 40; ++at) calls.emplace_back("LPUSH k v" + std::to_string(at), "?");
  calls.emplace_back("LPUSH k a", ":41");
  CHECK(is_good(one_by_one(calls)));
  calls.back().second = ":42";
  CHECK(is_bad(one_by_one(calls)));
}

// The definition, without any of the search's short cuts.
bool has_order(const History& left, const Keys& keys) {
  if (std::all_of(left.begin(), left.end(), [](const auto& each) { return each.reply.empty(); })) {
    return true;
  }
  for (size_t at = 0; at < left.size(); ++at) {
    const Operation& first = left[at];
    History rest;
    bool may_be_first = true;
    for (size_t other = 0; other < left.size(); ++other) {
      const Operation& each = left[other];
      const bool is_before =
          each.end < first.begin || (other < at && !first.reply.empty() && !each.reply.empty() &&
                                     first.connection != 0 && each.connection == first.connection);
      if (is_before && !each.reply.empty()) may_be_first = false;
      if (!is_before && other != at) rest.push_back(each);
    }
    std::string_view bytes = first.reply;
    const std::optional<Reply> seen = take_reply(bytes);
    Keys after = keys;
    if (may_be_first && run_commands(after, first.commands, seen ? &*seen : nullptr) &&
        has_order(rest, after)) {
      return true;
    }
  }
  return false;
}

TEST_CASE("random histories get the verdict of trying every order") {
  using Calls = std::vector<std::pair<std::string, std::string>>;
  const std::vector<Calls> families = {
      {{"SET k a", "+OK"},
       {"SET k b", "+OK"},
       {"SET k c NX", "+OK"},
       {"SET k d NX", "$-1"},
       {"GET k", "$1 a"},
       {"GET k", "$-1"},
       {"GETDEL k", "$1 b"},
       {"DEL k", ":1"}},
      {{"INCR k", ":1"}, {"INCR k", ":2"}, {"INCR k", ":3"}, {"DEL k", ":1"}, {"GET k", "$1 2"}},
      {{"LPUSH k a", ":1"},
       {"LPUSH k b", ":2"},
       {"LPUSH k c", ":1"},
       {"RPOP k", "$1 a"},
       {"RPOP k", "$-1"},
       {"LREM k 0 c", ":0"}},
  };
  std::mt19937 dice(1);
  const auto below = [&](size_t limit) { return static_cast<int64_t>(dice() % limit); };
  constexpr int kRounds = 6000;
  int good = 0;
  for (int round = 0; round < kRounds; ++round) {
    const Calls& calls = families[below(families.size())];
    History history;
    for (int64_t begin = 0; history.size() < 6; begin += below(3)) {
      const auto& [command, reply] = calls[below(calls.size())];
      const int64_t end = begin + below(6);
      history.push_back(below(5) < 3 ? done_at(begin, end, command, reply, below(3))
                                     : undone_at(begin, below(2) == 0 ? end : kNever, command));
    }
    const bool is_expected = has_order(history, {});
    CAPTURE(round);
    REQUIRE((is_expected ? is_good(history) : is_bad(history)));
    good += is_expected ? 1 : 0;
  }
  CHECK(good > kRounds / 10);
  CHECK(good < kRounds * 9 / 10);
}

}  // namespace
}  // namespace dyno::linearizability
