// SPDX-License-Identifier: Apache-2.0
//
// Random elements of paged collections: few pages are read, and every element has its chance.
#include "engine/paging/draws.h"

#include <doctest/doctest.h>
#include <malloc.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "engine/base/fixed_draws.h"
#include "tests/support/paged_collections.h"

namespace dyno::draws_test {
namespace {

using Texts = std::vector<std::string>;

Texts texts_of(const std::string& reply) {
  ReplyReader reader(reply);
  return {reader.leaves().begin(), reader.leaves().end()};
}

bool are_distinct(const Texts& texts) {
  return std::set(texts.begin(), texts.end()).size() == texts.size();
}

struct Drawing : PagedCollections {
  Drawing() { fix_draws(1); }

  // The reply when all pages are away; the command may read so many.
  Texts cold(const std::string& line, uint64_t pages_max) {
    CAPTURE(line);
    REQUIRE(paged.cold.page_out().empty());
    const Pager::Figures before = paged.figures();
    Texts texts = texts_of(paged(line));
    CHECK(paged.figures().read - before.read <= pages_max);
    return texts;
  }
  void remove_from_plain(const Texts& members) {
    for (const std::string& member : members) REQUIRE(plain("SREM set " + member) == ":1\r\n");
  }
};

}  // namespace

TEST_CASE_FIXTURE(Drawing, "a draw reads one page, and answers what the collection has") {
  CHECK(plain("SISMEMBER set " + cold("SRANDMEMBER set", 1).at(0)) == ":1\r\n");
  CHECK(plain("HEXISTS hash " + cold("HRANDFIELD hash", 1).at(0)) == ":1\r\n");
  CHECK(plain("ZRANK zset " + cold("ZRANDMEMBER zset", 1).at(0)).starts_with(':'));
  for (const char* count : {"5", "-5"}) {
    CHECK(cold(std::string("SRANDMEMBER set ") + count, 5).size() == 5);
    const Texts fields = cold(std::string("HRANDFIELD hash ") + count + " WITHVALUES", 5);
    const Texts members = cold(std::string("ZRANDMEMBER zset ") + count + " WITHSCORES", 5);
    REQUIRE(fields.size() == 10);
    REQUIRE(members.size() == 10);
    for (size_t i = 0; i < 10; i += 2) {
      CHECK(plain("HGET hash " + fields[i]) == bulk_reply(fields[i + 1]));
      CHECK(plain("ZSCORE zset " + members[i]) == bulk_reply(members[i + 1]));
    }
  }
  CHECK(paged.figures().values == 5);
  CHECK(paged.figures().read_under_lock == 0);
}

TEST_CASE_FIXTURE(Drawing, "counts that draw nothing, and wrong ones, are answered as in memory") {
  for (const char* line :
       {"SPOP set 0", "SRANDMEMBER set 0", "HRANDFIELD hash 0", "ZRANDMEMBER zset 0 WITHSCORES",
        "SPOP set x", "SPOP set -1", "SPOP set 1 1", "SRANDMEMBER set -9223372036854775808",
        "HRANDFIELD hash 1 x", "ZRANDMEMBER zset 1 x", "SPOP hash", "ZRANDMEMBER set"}) {
    CHECK(pages_for(line) <= 1);
  }
  check_equal();
}

TEST_CASE_FIXTURE(Drawing, "many draws do not repeat each other, unless they may") {
  for (const char* line : {"SRANDMEMBER set ", "HRANDFIELD hash ", "ZRANDMEMBER words "}) {
    const Texts distinct = cold(std::string(line) + "1000", kCount);
    CHECK((distinct.size() == 1000 && are_distinct(distinct)));
    const Texts repeated = cold(std::string(line) + "-1000", kCount);
    CHECK((repeated.size() == 1000 && !are_distinct(repeated)));
    CHECK(cold(std::string(line) + "5000", kCount).size() == kCount);
  }
}

TEST_CASE_FIXTURE(Drawing, "pops empty a set that never fits into memory") {
  paged.client.limits().maxmemory_bytes = 5000;
  for (int left = kCount; left > 0;) {
    const int count = left > 100 ? 20 : 1;
    const Texts popped = cold(count == 1 ? "SPOP set" : "SPOP set 20", 25);
    REQUIRE(popped.size() == count);
    remove_from_plain(popped);
    left -= count;
  }
  CHECK(paged("EXISTS set") == ":0\r\n");
  CHECK(paged.figures().values == 4);
}

// What is in memory lies unevenly in the table: one dense stretch, and single pages.
TEST_CASE("elements in memory and on disk are drawn alike") {
  constexpr int kMembers = 20'000;
  constexpr int kDraws = 3000;
  PagedEngine paged({.page = {.elements = 8}, .stay_us = 0});
  fix_draws(1);
  for (int i = 0; i < kMembers; ++i) paged.run({"SADD", "set", "m" + std::to_string(i)});
  REQUIRE(paged.cold.page("set"));
  REQUIRE(paged.cold.page_out().empty());
  std::set<std::string> dense;
  for (std::string cursor = "0"; dense.size() < kMembers / 5;) {
    const Texts found = texts_of(paged("SSCAN set " + cursor + " COUNT 100"));
    cursor = found[0];
    dense.insert(found.begin() + 1, found.end());
  }
  // One command draws all before any page comes back.
  int in_dense = 0;
  for (int i = 0; i < 500; ++i) paged("SISMEMBER set m" + std::to_string(i));
  for (const std::string& member : texts_of(paged("SRANDMEMBER set -" + std::to_string(kDraws)))) {
    in_dense += dense.contains(member) ? 1 : 0;
  }
  const double expected = static_cast<double>(kDraws * dense.size()) / kMembers;
  CHECK(std::abs(in_dense - expected) < 100);  // Four and a half standard deviations.
}

TEST_CASE_FIXTURE(Drawing, "what is removed while a command waits is drawn again") {
  Session other;
  other.authenticated = true;
  (void)paged.client("SPOP set 100");
  REQUIRE(paged.client.session().awaits_disk);
  paged.cold.bring_back_wanted();
  // The other client removes what it can without waiting: all of the pages that have come back.
  ByteBuffer out;
  Reply reply(&out);
  for (int i = 0; i < kCount; ++i) {
    const std::string member = "m" + std::to_string(i);
    const std::vector<std::string_view> words = {"SREM", "set", member};
    other.attempts = {};
    paged.client.executor().run(other, words, reply, paged.client.now_ms);
    if (!other.awaits_disk) remove_from_plain({member});
  }
  const Texts popped = texts_of(paged("SPOP set 100"));
  CHECK(popped.size() == 100);
  remove_from_plain(popped);
  check_equal();
}

TEST_CASE_FIXTURE(Drawing, "a transaction waits for the pages of all its draws") {
  paged("MULTI");
  for (int i = 0; i < 10; ++i) paged("SPOP set 2");
  const Texts popped = cold("EXEC", 20);
  CHECK(popped.size() == 20);
  remove_from_plain(popped);
  // Unless two of them have drawn the same member.
  CHECK(paged.figures().read_under_lock == 0);
  check_equal();
}

TEST_CASE_FIXTURE(Drawing, "a script draws before and after it has written") {
  const Texts popped = cold(
      "EVAL \"redis.call('SRANDMEMBER', KEYS[1], -3) local all = redis.call('SPOP', KEYS[1], 2) "
      "for i = 3, 9 do all[i] = redis.call('SPOP', KEYS[1]) end return all\" 1 set",
      30);
  CHECK(popped.size() == 9);
  remove_from_plain(popped);
  CHECK(paged.figures().read_under_lock > 0);
  check_equal();
}

TEST_CASE_FIXTURE(Drawing, "a script that begins anew draws the same again") {
  const Texts found = cold(
      "EVAL \"local one = redis.call('SRANDMEMBER', KEYS[1]) "
      "return {one, redis.call('SRANDMEMBER', KEYS[1]), redis.call('ZSCORE', KEYS[2], one)}\" "
      "2 set zset",
      3);
  REQUIRE(found.size() == 3);
  CHECK(found[0] != found[1]);
  CHECK(plain("ZSCORE zset " + found[0]) == bulk_reply(found[2]));
  CHECK(paged.figures().read_under_lock == 0);
}

TEST_CASE("a script that draws again and again does not keep all that it has drawn") {
  PagedEngine paged({.stay_us = 0});
  for (const char letter : {'a', 'b'}) paged.run({"SADD", "set", std::string(10'000, letter)});
  REQUIRE(paged.cold.page("set"));
  (void)paged("RPUSH list " + std::string(10'000, 'x') + " last");
  REQUIRE(paged.cold.page("list"));
  REQUIRE(paged.cold.page_out().empty());
  for (const char letter : {'a', 'b'}) paged.run({"SISMEMBER", "set", std::string(10'000, letter)});
  // It ends by waiting for the list, with its draws in the session.
  const size_t before = ::mallinfo2().uordblks;
  (void)paged.client(
      "EVAL \"for i = 1, 5000 do redis.call('SRANDMEMBER', KEYS[1]) end "
      "return redis.call('LINDEX', KEYS[2], 0)\" 2 set list");
  REQUIRE(paged.client.session().awaits_disk);
  CHECK(::mallinfo2().uordblks < before + (10 << 20));
}

TEST_CASE_FIXTURE(Drawing, "two scripts of a transaction do not draw the same") {
  paged("MULTI");
  for (int i = 0; i < 2; ++i) paged("EVAL \"return redis.call('SRANDMEMBER', KEYS[1])\" 1 set");
  CHECK(are_distinct(cold("EXEC", 2)));
}

TEST_CASE_FIXTURE(Drawing, "a transaction draws from what it has added, too") {
  std::string add = "SADD set";
  for (int i = 0; i < kCount; ++i) add += " new" + std::to_string(i);
  for (const std::string& line : {std::string("MULTI"), add, std::string("SPOP set 200")})
    paged(line);
  const auto is_new = [](const std::string& member) { return member.starts_with("new"); };
  CHECK(std::abs(std::ranges::count_if(cold("EXEC", kCount), is_new) - 100) < 35);
}

}  // namespace dyno::draws_test
