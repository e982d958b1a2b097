// SPDX-License-Identifier: Apache-2.0
//
// The layouts of JSON, and how texts and numbers are written.
#include "protocol/json_writer.h"

#include <doctest/doctest.h>

#include <limits>
#include <vector>

namespace dyno::json_writer_test {
namespace {

std::string example(JsonWriter::Layout layout) {
  JsonWriter json(layout);
  json.open('{').add("a", "{").add_list("b", std::vector{1, -2}).add("c", true);
  return json.name("d").open('[').close(']').close('}').text();
}

TEST_CASE("the three layouts") {
  using enum JsonWriter::Layout;
  CHECK(example(kOneLine) == R"({"a":"{","b":[1,-2],"c":true,"d":[]})");
  CHECK(example(kLines) == "{\"a\":\"{\",\n\"b\":[1,-2],\n\"c\":true,\n\"d\":[]}");
  CHECK(example(kIndented) ==
        "{\n  \"a\": \"{\",\n  \"b\": [\n    1,\n    -2\n  ],\n  \"c\": true,\n  \"d\": []\n}");
}

TEST_CASE("any bytes become a string of printable ASCII") {
  CHECK(JsonWriter().value("\"\\\n\x7f").text() == R"("\"\\\u000a\u007f")");
  CHECK(JsonWriter().value("\xc3\xa9\xf0\x9f\x98\x80").text() == R"("\u00e9\ud83d\ude00")");
  CHECK(JsonWriter().value("\xff\xc3").text() == R"("\ufffd\ufffd")");
}

TEST_CASE("fractions are rounded, and whole parts kept") {
  CHECK(JsonWriter().value(1.23456).text() == "1.235");
  CHECK(JsonWriter().value(1234567.8).text() == "1234568");
  CHECK(JsonWriter(JsonWriter::Layout::kOneLine, 10).value(1234567.8).text() == "1234567.8");
  CHECK(JsonWriter().value(-std::numeric_limits<double>::max()).text().size() == 310);
  CHECK(JsonWriter().value(std::numeric_limits<double>::infinity()).text() == "null");
}

}  // namespace
}  // namespace dyno::json_writer_test
