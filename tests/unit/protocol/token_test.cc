// SPDX-License-Identifier: Apache-2.0
//
// Tokens and slots of keys. The values written out here must never change: a build that computes
// others cannot be in a ring with one that computes these.
#include "protocol/token.h"

#include <doctest/doctest.h>

#include <set>
#include <string>
#include <vector>

namespace dyno::token_test {
namespace {

TEST_CASE("a key group is a hash tag that need not be written") {
  HashRule rule(7);
  rule.groups = {"bull:*:", "rq:", "a*b*c", "bull:"};
  CHECK(key_group_of("bull:mail:wait", rule) == "bull:mail:");
  CHECK(key_group_of("bull:mail:", rule) == "bull:mail:");
  CHECK(key_group_of("bull::x:y", rule) == "bull::");
  CHECK(key_group_of("bull:mail", rule) == "bull:");
  CHECK(key_group_of("rq:job:1", rule) == "rq:");
  CHECK(key_group_of("a1b2bc3c", rule) == "a1b2bc");
  for (const char* other : {"", "rq", "xrq:", "a1b2", "rq:{tag}"}) {
    CHECK(key_group_of(other, rule).empty());
    CHECK(token_of(other, rule) == token_of(other, 7));
  }
  CHECK(token_of("bull:mail:17", rule) == token_of("{bull:mail:}", 7));
  CHECK(hash_key("bull:mail:17", rule).token == token_of("bull:mail:wait", rule));
  CHECK(hash_key("bull:mail:17", rule).inner == hash_key("bull:mail:17", 7).inner);
  CHECK(announced_seed(7) == 7);
  CHECK(announced_seed(rule) != 7);
}

TEST_CASE("the tag is what the first pair of braces holds, unless that is nothing") {
  CHECK(hash_tag("") == "");
  CHECK(hash_tag("user") == "user");
  CHECK(hash_tag("{user}") == "user");
  CHECK(hash_tag("a{user}b") == "user");
  CHECK(hash_tag("{a}{b}") == "a");
  CHECK(hash_tag("a{b}{c}") == "b");
  CHECK(hash_tag("{a") == "{a");
  CHECK(hash_tag("a}") == "a}");
  CHECK(hash_tag("}a{") == "}a{");
  CHECK(hash_tag("}{a}") == "a");
  CHECK(hash_tag("{}") == "{}");
  CHECK(hash_tag("{}a") == "{}a");
  // As in Redis Cluster an empty first pair means the whole key, whatever follows.
  CHECK(hash_tag("{}{a}") == "{}{a}");
  CHECK(hash_tag("{{a}}") == "{a");
  CHECK(hash_tag(std::string_view("{\0}x", 4)) == std::string_view("\0", 1));
}

TEST_CASE("frozen tokens") {
  static const std::string kLong(300, 'x');
  struct Example {
    std::string_view key;
    uint64_t seed;
    Token token;
  };
  for (const Example& example : std::initializer_list<Example>{
           {"", 0, 0x2d068005},
           {"a", 0, 0xe6c632b6},
           {"foo", 0, 0xab6e5f64},
           {"{user1000}.following", 0, 0xb03c8988},
           {"key:000000000042", 0, 0x698ccf97},
           {"foo", 1, 0x54557a2c},
           {"foo", 0x123456789abcdef0, 0xfc7fdd3b},
           {"a key that is longer than sixteen bytes", 0, 0x5b31b4ad},
           {kLong, 0, 0xa5d1b460},
       }) {
    CAPTURE(example.key);
    CAPTURE(example.seed);
    CHECK(token_of(example.key, example.seed) == example.token);
  }
}

TEST_CASE("Dynomite's rule has tags only if it names them, and hashes an empty one as empty") {
  const HashRule murmur(0, TokenHash::kMurmur);
  HashRule rule(0, TokenHash::kDynomite);
  CHECK(token_of("foo", rule) == 3303027599);
  CHECK(hash_tag("{foo}x", rule) == "{foo}x");
  CHECK(token_of("{foo}x", rule) != token_of("{foo}x", murmur));
  CHECK(announced_seed(rule) == 0);
  rule.tag_marks = "{}";
  CHECK(hash_key("{foo}x", rule).token == 3303027599);
  CHECK(hash_key("a{}{foo}", rule).token == 0);
  CHECK(hash_tag("}a{", rule) == "}a{");
  CHECK(announced_seed(rule) != 0);
  rule.tag_marks = "$$";
  CHECK(hash_tag("a$foo$b$", rule) == "foo");
  CHECK(hash_tag("a$foo", rule) == "a$foo");
}

TEST_CASE("with murmur a key has the token that Dynomite gives it") {
  const HashRule rule(7, TokenHash::kMurmur);
  for (const auto& [key, token] :
       std::initializer_list<std::pair<std::string_view, Token>>{{"", 0},
                                                                 {"a", 1262581116},
                                                                 {"foo", 3303027599},
                                                                 {"key", 2006186433},
                                                                 {"hello", 1377504255},
                                                                 {"user:1000", 2384768711},
                                                                 {"dynomite", 2238574922},
                                                                 {"1234567890", 818598337},
                                                                 {"{foo}bar", 3303027599}}) {
    CHECK(token_of(key, rule) == token);
    CHECK(hash_key(key, rule).token == token);
    CHECK(hash_key(key, rule).inner == hash_key(key, 7).inner);
  }
}

TEST_CASE("with CRC16 a key has the slot that it has in a Redis Cluster") {
  const HashRule rule(7, TokenHash::kCrc16);
  // As redis-server 7.0 answers to CLUSTER KEYSLOT.
  struct Example {
    std::string_view key;
    SlotIndex slot;
  };
  for (const Example& example : std::initializer_list<Example>{
           {"123456789", 12739}, {"foo", 12182}, {"bar", 5061}, {"", 0}, {"{foo}bar", 12182}}) {
    const std::string_view key = example.key;
    CAPTURE(key);
    CHECK(slot_of(token_of(key, rule)) == example.slot);
    const KeyHash hash = hash_key(key, rule);
    CHECK(hash.token == token_of(key, rule));
    // A slot is never divided among nodes.
    CHECK(hash.token == first_token_of(hash.slot()));
    CHECK(hash.inner == hash_key(key, 7).inner);
  }
}

TEST_CASE("keys that share a tag share a token but lie apart in the slot") {
  std::set<uint32_t> inner;
  for (int i = 0; i < 1000; ++i) {
    KeyHash hash = hash_key("{tag}" + std::to_string(i), 0);
    CHECK(hash.token == token_of("tag", 0));
    inner.insert(hash.inner);
  }
  CHECK(inner.size() > 990);
}

TEST_CASE("hash_key agrees with token_of, and slots are the top bits") {
  for (std::string_view key : {"", "a", "{}", "{a}b", "a{", "key:123456", "x{y}z"}) {
    for (uint64_t seed : {uint64_t{0}, uint64_t{1}, ~uint64_t{0}}) {
      KeyHash hash = hash_key(key, seed);
      CHECK(hash.token == token_of(key, seed));
      CHECK(hash.slot() == hash.token >> 18);
    }
  }
  CHECK(slot_of(0) == 0);
  CHECK(slot_of(0x3ffff) == 0);
  CHECK(slot_of(0x40000) == 1);
  CHECK(slot_of(0xffffffff) == kSlotCount - 1);
}

TEST_CASE("keys spread over the slots") {
  std::vector<int> counts(kSlotCount);
  for (int i = 0; i < 1 << 19; ++i) {
    ++counts[hash_key("key:" + std::to_string(i), 7).slot()];
  }
  for (int count : counts) {
    CHECK(count > 4);
    CHECK(count < 80);
  }
}

}  // namespace
}  // namespace dyno::token_test
