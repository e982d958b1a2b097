// SPDX-License-Identifier: Apache-2.0
//
// Values without a keyspace: their text, their packed form, CBOR, paths and patterns.
#include <doctest/doctest.h>

#include <bit>
#include <cmath>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "engine/json/text_reader.h"
#include "engine/types/json/cbor_reader.h"
#include "engine/types/json/path_search.h"
#include "engine/types/json/text_writer.h"

namespace dyno::json::json_text_test {
namespace {

using namespace std::string_view_literals;
using Cases = std::vector<std::pair<std::string, std::string>>;

std::string text_of(const Value& value) {
  ByteBuffer text;
  TextWriter(&text).write(value);
  return std::string(text.view());
}

std::string packed(std::string_view text) {
  Builder value;
  REQUIRE(read_text(text, &value) == "");
  REQUIRE(is_packed_value(value.bytes(), kDepthMax));
  return std::string(value.bytes());
}

// The text as it is written again, or the error.
std::string rewritten(std::string_view text) {
  Builder value;
  const std::string problem = read_text(text, &value);
  return problem.empty() ? text_of(Value(Packed(packed(text)))) : problem;
}

// The matches with spaces between them, or the error.
std::string found(std::string_view document, std::string_view path_text) {
  std::string text;
  const std::optional<Path> path = Path::parse(path_text, &text);
  if (!path) return text;
  const std::string root = packed(document);
  int64_t work = work_limit(root.size());
  std::vector<Value> values;
  if (!search(path->segments(), Value(Packed(root)), &work, &values)) return "too much work";
  for (const Value& value : values) text += (text.empty() ? "" : " ") + text_of(value);
  return text;
}

std::string repeated(std::string_view text, size_t count) {
  std::string all;
  for (size_t i = 0; i < count; ++i) all += text;
  return all;
}

}  // namespace

TEST_CASE("text is written as Redis writes it") {
  const Cases cases = {
      {" [ 1 , -0 , 1.0 , 1.50 , 1e2 , 64 , -1 ] ", "[1,-0.0,1.0,1.5,100.0,64,-1]"},
      {"[1e15,1e16,1.5e300,0.00001,0.000001,1e-400]",
       "[1000000000000000.0,1e16,1.5e300,0.00001,1e-6,0.0]"},
      {"[9223372036854775807,-9223372036854775808,18446744073709551615,18446744073709551616]",
       "[9223372036854775807,-9223372036854775808,18446744073709551615,1.8446744073709552e19]"},
      {R"("\u00e9\/\ud83d\ude00\u0001\n\"\\ and more")", R"("é/😀\u0001\n\"\\ and more")"},
      {R"({"a":1,"b":{},"a":[true,false,null]})", R"({"a":[true,false,null],"b":{}})"}};
  for (const auto& [given, expected] : cases) CHECK(rewritten(given) == expected);
}

TEST_CASE("invalid text is refused with its position") {
  const Cases cases = {{"", "EOF while parsing a value at line 1 column 0"},
                       {"hello", "expected value at line 1 column 1"},
                       {"nul", "EOF while parsing a value at line 1 column 3"},
                       {"[1,\n 2,]", "trailing comma at line 2 column 4"},
                       {"[1 2]", "expected `,` or `]` at line 1 column 4"},
                       {"{a:1}", "key must be a string at line 1 column 2"},
                       {R"({"a" 1})", "expected `:` at line 1 column 6"},
                       {R"({"a":1)", "EOF while parsing an object at line 1 column 6"},
                       {"01", "invalid number at line 1 column 2"},
                       {"1.e3", "invalid number at line 1 column 3"},
                       {"1e999", "number out of range at line 1 column 5"},
                       {"1 1", "trailing characters at line 1 column 3"},
                       {R"("\x")", "invalid escape at line 1 column 3"},
                       {R"("\ud83d")", "unexpected end of hex escape at line 1 column 8"},
                       {"\"\xff\"", "invalid unicode code point at line 1 column 2"},
                       {repeated("[", 100000), "recursion limit exceeded at line 1 column 129"}};
  for (const auto& [given, expected] : cases) CHECK(rewritten(given) == expected);
  const std::string deepest = repeated("[", 128) + repeated("]", 128);
  CHECK(rewritten(deepest) == deepest);
}

TEST_CASE("every double reads back exactly") {
  std::mt19937_64 random(1);
  for (int i = 0; i < 20000; ++i) {
    const double decimal = static_cast<double>(random() % 1000000000) / std::pow(10, i % 14);
    const double real = i % 2 == 0 ? std::bit_cast<double>(random()) : decimal;
    if (!std::isfinite(real)) continue;
    const std::string text = text_of(Value(Scalar(Number::of(real)).packed()));
    REQUIRE(Packed(packed(text)).number().real == real);
  }
}

TEST_CASE("the packed form is frozen, and is shorter than the text") {
  CHECK(packed(R"({"a":[1,-1,9.99,"x",null]})") ==
        "\x48\x0f\x01\x01"
        "a"
        "\x47\x0a\x05\x01\x43\x01\x52\xce\x0f\x81x\x40");
  const std::string text = R"({"id":1234,"name":"Ada","tags":["a","b"],"price":9.99,"new":true})";
  CHECK(packed(text).size() < text.size() * 3 / 4);
}

TEST_CASE("items are found in containers with and without an index") {
  for (size_t count : {0, 1, 31, 32, 33, 48, 200}) {
    std::string array = "[";
    std::string object = R"({"k0":"replaced")";
    for (size_t i = 0; i < count; ++i) {
      array += (i > 0 ? "," : "") + std::to_string(i * i);
      object += ",\"k" + std::to_string(i) + "\":" + std::to_string(i * i);
    }
    const std::string elements = packed(array + "]");
    const std::string members = packed(object + "}");
    for (size_t i = 0; i < count; ++i) {
      REQUIRE(Packed(elements).element(i).number().whole == i * i);
      REQUIRE(Packed(members).member("k" + std::to_string(i)).number().whole == i * i);
    }
    CHECK(!Packed(elements).element(count));
    CHECK(!Packed(members).member("k"));
    for (size_t size = 0; size < members.size(); ++size) {
      REQUIRE(!is_packed_value(members.substr(0, size), kDepthMax));
    }
  }
}

TEST_CASE("CBOR is read with its typed arrays") {
  const auto read = [](std::string_view bytes) {
    Builder value;
    return read_cbor(bytes, &value) ? text_of(Value(value.packed())) : "refused";
  };
  CHECK(read("\xa2\x61x\x83\x01\x38\x63\xf9\x3e\x00\x61y\x83\xf4\xf5\xf6"sv) ==
        R"({"x":[1,-100,1.5],"y":[false,true,null]})");
  CHECK(read("\xd8\x4d\x44\xff\xff\x02\x01"sv) == "[-1,258]");
  CHECK(read("\xd8\x40\x42\xff\x00"sv) == "[255,0]");
  CHECK(read("\xd8\x55\x44\xcd\xcc\xcc\x3d"sv) == "[0.1]");
  CHECK(read("\xda\x00\x01\x00\x00\x42\xc0\x3f"sv) == "[1.5]");
  for (std::string_view bad :
       {""sv, "\x01\x01"sv, "\x9b\xff\xff\xff\xff\xff\xff\xff\xff"sv, "\xa1\x01\x01"sv,
        "\xd8\x55\x41\x00"sv, "\x61\xff"sv, "\xf9\x7c\x00"sv}) {
    CHECK(read(bad) == "refused");
  }
}

TEST_CASE("paths select what the RFC says") {
  const std::string_view document =
      R"({"a":[0,1,2,3,4],"o":{"a":{"a":5},"b c":6,"x-y":7},"limit":2,)"
      R"("l":[{"n":"Ann","v":1,"t":[1]},{"n":"bob","v":2.0},{"n":"Céline","v":3,"t":[]}]})";
  const Cases cases = {{"$.a[1]", "1"},
                       {"a[-1]", "4"},
                       {".o.a.a", "5"},
                       {"['o']['b c']", "6"},
                       {R"($.o.["x-y","b\u0020c"])", "7 6"},
                       {"$.o.x-y", "7"},
                       {"$.a[5]", ""},
                       {"$.a[3,0,0]", "3 0 0"},
                       {"$.a[1:3]", "1 2"},
                       {"$.a[-2:]", "3 4"},
                       {"$.a[::2]", "0 2 4"},
                       {"$.a[::-2]", "4 2 0"},
                       {"$.a[1::9223372036854775807]", "1"},
                       {"$.a[::0]", ""},
                       {"$.o.*", R"({"a":5} 6 7)"},
                       {"$..a", R"([0,1,2,3,4] {"a":5} 5)"},
                       {"$.a[?(@ > $.limit)]", "3 4"},
                       {"$.a[?@<1 || @>=3 && @!=4]", "0 3"},
                       {"$.l[?(@.v == 2)].n", R"("bob")"},
                       {"$.l[?(@.t)].v", "1 3"},
                       {"$.l[?(!@.t)].v", "2.0"},
                       {"$.l[?(@.missing != 1 && @.n > 'B')].v", "2.0 3"},
                       {R"($.l[?(@.n =~ "(?i)^[ab]")].v)", "1 2.0"},
                       {"$.l[?match(@.n, 'C.line')].v", "3"},
                       {"$.l[?length(@.n) == 6 || count(@.t[*]) == 1].v", "1 3"}};
  for (const auto& [path, expected] : cases) CHECK(found(document, path) == expected);
}

TEST_CASE("an invalid path is refused with its position") {
  const Cases cases = {{"$.", "3"},
                       {"$..", "4"},
                       {"$.a[", "5"},
                       {"$.a[1", "6"},
                       {"$['a]", "6"},
                       {"$[?(@.a ==)]", "11"},
                       {"$.a b", "5"},
                       {"$.\xff", "3"},
                       {"$[99999999999999999999]", "3"},
                       {"$[?@=~'(']", "10"},
                       {"$[?" + repeated("(", 1000), "36"}};
  for (const auto& [path, position] : cases) {
    const std::string problem = found("1", path);
    CAPTURE(problem);
    CHECK(problem.starts_with("Error occurred on position " + position + " "));
  }
}

TEST_CASE("a path or a pattern that would take long is refused") {
  const std::string deep = repeated("[", 100) + repeated("]", 100);
  CHECK(found(deep, "$" + repeated("..*", 20)) == "too much work");
  CHECK(found(deep, "$" + repeated("[0,0]", 60)) == "too much work");
  CHECK(found(deep, "$" + repeated("..[?$", 15) + "..x" + repeated("]", 15)) == "too much work");
  const std::string letters = "[\"" + repeated("a", 20000) + "\"]";
  CHECK(found(letters, "$[?@ =~ '^(a+)+b']") == "");
  CHECK(found(letters, "$[?@ =~ '(a?){2000}b']") == "too much work");
}

TEST_CASE("patterns match") {
  const auto matches = [](std::string_view source, std::string_view text) {
    std::string problem;
    const std::optional<Regex> pattern = Regex::compile(source, &problem);
    REQUIRE(problem == "");
    int64_t work = 100000;
    return pattern.value().matches(text, false, &work);
  };
  struct Case {
    const char* pattern;
    const char* fitting;
    const char* other;
  };
  const Case cases[] = {
      {"^(ab|c|)d$", "cd", "acd"},   {"^a{2,3}$", "aaa", "aaaa"},   {"^(?:ab)+$", "abab", ""},
      {"^a*?b?$", "", "bb"},         {"^x{2,}$", "xxxx", "x"},      {"[^a-c\\d]", "a-", "abc1"},
      {"\\bis\\b", "it is", "this"}, {"^\\S\\s\\W$", "a .", "a b"}, {"(?m)^b$", "a\nb", "ab"},
      {"^[α-ω]\\.$", "λ.", "λx"},    {"^(a*)*$", "aa", "ab"}};
  for (const Case& each : cases) {
    CAPTURE(std::string(each.pattern));
    CHECK(matches(each.pattern, each.fitting));
    CHECK(!matches(each.pattern, each.other));
  }
  for (const char* bad :
       {"(", ")", "[a", "[b-a]", "*", "a{2,1}", "\\p{L}", "(?=a)", "(a{200}){200}"}) {
    std::string problem;
    CHECK(!Regex::compile(bad, &problem));
  }
}

}  // namespace dyno::json::json_text_test
