// SPDX-License-Identifier: Apache-2.0
//
// One reply from those of several nodes.
#include "src/routing/requests/merged_replies.h"

#include <doctest/doctest.h>

#include <string>
#include <vector>

namespace dyno::merged_replies_test {

TEST_CASE("replies merge by the kind of their command") {
  const std::string a = "$1\r\na\r\n";
  const std::string b = "$1\r\nb\r\n";
  CHECK(merged_reply(Merging::kSum, {":2\r\n", ":3\r\n"}) == ":5\r\n");
  CHECK(merged_reply(Merging::kAllOk, {"+OK\r\n", "+OK\r\n"}) == "+OK\r\n");
  CHECK(merged_reply(Merging::kFirstFound, {"$-1\r\n", b, a}) == b);
  CHECK(merged_reply(Merging::kFirstFound, {"_\r\n", "_\r\n"}) == "_\r\n");
  const std::vector<std::string> arrays = {"*1\r\n" + b, "*0\r\n", "*2\r\n" + a + b};
  CHECK(merged_reply(Merging::kConcatenate, arrays) == "*3\r\n" + b + a + b);
  CHECK(merged_reply(Merging::kUnion, arrays) == "*2\r\n" + a + b);
  CHECK(merged_reply(Merging::kSumByName, {"*2\r\n" + a + ":1\r\n", "*2\r\n" + a + ":2\r\n"}) ==
        "*2\r\n" + a + ":3\r\n");
}

TEST_CASE("the values of MGET return to the order of their keys") {
  CHECK(interleaved_reply({{0, 2}, {1}}, {"*2\r\n:0\r\n:2\r\n", "*1\r\n$-1\r\n"}) ==
        "*3\r\n:0\r\n$-1\r\n:2\r\n");
}

TEST_CASE("an error or a malformed part is never left out") {
  CHECK(merged_reply(Merging::kSum, {":1\r\n", "-ERR a\r\n", "-ERR b\r\n"}) == "-ERR a\r\n");
  CHECK(interleaved_reply({{0}, {1}}, {"*1\r\n:0\r\n", "-ERR a\r\n"}) == "-ERR a\r\n");
  CHECK(interleaved_reply({{0, 1}}, {"*1\r\n:0\r\n"}) == kNotUnderstood);
  for (Merging merging : {Merging::kConcatenate, Merging::kUnion, Merging::kSumByName}) {
    CHECK(merged_reply(merging, {"*0\r\n", ":1\r\n"}) == kNotUnderstood);
  }
}

}  // namespace dyno::merged_replies_test
