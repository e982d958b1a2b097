// SPDX-License-Identifier: Apache-2.0
//
// Where a reply ends, in both versions of RESP, and what others may see of a request.
#include "src/peers/serving/request_text.h"

#include <doctest/doctest.h>

namespace dyno::request_text_test {
namespace {

TEST_CASE("the first of several replies") {
  for (std::string_view reply : {
           "+OK\r\n",
           "-ERR no\r\n",
           ":12\r\n",
           "$3\r\na\r\n\r\n",
           "$-1\r\n",
           "$0\r\n\r\n",
           "_\r\n",
           "#t\r\n",
           ",1.5\r\n",
           "*0\r\n",
           "*-1\r\n",
           "*2\r\n$1\r\na\r\n*1\r\n:1\r\n",
           "%1\r\n+k\r\n*1\r\n+v\r\n",
           "~1\r\n:1\r\n",
           "=6\r\ntxt:ab\r\n",
           "|1\r\n+ttl\r\n:1\r\n$1\r\na\r\n",
       }) {
    CAPTURE(reply);
    CHECK(reply_size(reply) == reply.size());
    CHECK(reply_size(std::string(reply) + "+OK\r\n") == reply.size());
    CHECK(reply_size(reply.substr(0, reply.size() - 1)) == 0);
  }
}

TEST_CASE("what is no reply has no size") {
  CHECK(reply_size("") == 0);
  CHECK(reply_size("\r\n") == 0);
  CHECK(reply_size("$x\r\n") == 0);
  CHECK(reply_size("$5\r\nabc\r\n") == 0);
  CHECK(reply_size("*99999999999\r\n") == 0);
  CHECK(reply_size("*2\r\n+a\r\n") == 0);
}

TEST_CASE("passwords are not shown") {
  using Words = std::vector<std::string_view>;
  auto shown = [](const Words& args) { return without_passwords(args); };
  const std::string_view hidden = "(redacted)";
  CHECK(shown({"GET", "auth"}) == Words{"GET", "auth"});
  CHECK(shown({"auth", "secret"}) == Words{"auth", hidden});
  CHECK(shown({"AUTH", "AUTH", "secret", "more"}) == Words{"AUTH", hidden, hidden, hidden});
  CHECK(shown({"HELLO", "3", "AUTH", "name", "secret", "SETNAME", "x"}) ==
        Words{"HELLO", "3", "AUTH", hidden, hidden, "SETNAME", "x"});
  CHECK(shown({"HELLO", "3", "SETNAME", "auth", "auth", "name", "secret"}) ==
        Words{"HELLO", "3", "SETNAME", "auth", "auth", hidden, hidden});
  CHECK(shown({"HELLO", "3", "AUTH"}) == Words{"HELLO", "3", "AUTH"});
  CHECK(shown({"ACL", "SETUSER", "ann", ">secret"}) == Words{"ACL", "SETUSER", hidden, hidden});
  CHECK(shown({"ACL", "GETUSER", "ann"}) == Words{"ACL", "GETUSER", "ann"});
  CHECK(shown({"CONFIG", "SET", "maxclients", "5", "requirepass", "secret"}) ==
        Words{"CONFIG", "SET", "maxclients", "5", "requirepass", hidden});
  CHECK(shown({"CONFIG", "SET", "primaryauth", "secret"}) ==
        Words{"CONFIG", "SET", "primaryauth", hidden});
}

}  // namespace
}  // namespace dyno::request_text_test
