// SPDX-License-Identifier: Apache-2.0
//
// Replies are taken item by item, and only when an item is whole.
#include "protocol/resp_item.h"

#include <doctest/doctest.h>

namespace dyno::resp_item_test {
namespace {

RespItem take(std::string_view* bytes) {
  const RespItem item = take_resp_item(bytes).value_or(RespItem{});
  REQUIRE(item.kind != 0);
  return item;
}

TEST_CASE("the elements of an aggregate are the next items") {
  std::string_view bytes = "%2\r\n$4\r\na\r\nb\r\n$-1\r\n:-7\r\n|1\r\n*-1\r\n";
  CHECK(take(&bytes).parts() == 4);
  CHECK(take(&bytes).text == "a\r\nb");
  CHECK(take(&bytes).count == -1);
  CHECK(take(&bytes).text == "-7");
  CHECK(take(&bytes).parts() == 3);
  CHECK(take(&bytes).parts() == 0);
  CHECK(bytes.empty());
}

TEST_CASE("what is incomplete or malformed stays") {
  for (const std::string_view bad : {"", "\r\n", "+OK\r", "$2\r\nab\r", "$x\r\n", "$-2\r\n",
                                     "*2147483648\r\n", "$9223372036854775807\r\nab\r\n"}) {
    std::string_view bytes = bad;
    CHECK_FALSE(take_resp_item(&bytes).has_value());
    CHECK(bytes == bad);
  }
}

}  // namespace
}  // namespace dyno::resp_item_test
