// SPDX-License-Identifier: Apache-2.0
//
// Commands on documents do what they would to a plain tree, and replicas agree on the result.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "engine/types/json/entry_form.h"
#include "tests/support/module_replicas.h"

namespace dyno::json::json_replicas_test {
namespace {

using Words = std::vector<std::string>;

// A document without any cleverness.
struct Plain {
  Kind kind = Kind::kNumber;
  int64_t number = 0;  // Also a boolean, and the length of a string.
  std::vector<std::string> names;
  std::vector<Plain> items;

  [[nodiscard]] bool is_container() const { return kind >= Kind::kArray; }
  [[nodiscard]] size_t index_of(const std::string& name) const {
    return static_cast<size_t>(std::ranges::find(names, name) - names.begin());
  }
  Plain& member(const std::string& name) {
    if (index_of(name) == names.size()) {
      names.push_back(name);
      items.emplace_back();
    }
    return items[index_of(name)];
  }
  void erase(size_t index) {
    items.erase(items.begin() + static_cast<ptrdiff_t>(index));
    if (!names.empty()) names.erase(names.begin() + static_cast<ptrdiff_t>(index));
  }
  void merge(const Plain& patch) {
    if (patch.kind != Kind::kObject) return void(*this = patch);
    if (kind != Kind::kObject) *this = {Kind::kObject};
    for (size_t i = 0; i < patch.items.size(); ++i) {
      const std::string& name = patch.names[i];
      member(name).merge(patch.items[i]);
      if (patch.items[i].kind == Kind::kNull) erase(index_of(name));
    }
  }
  [[nodiscard]] std::string text() const {
    if (kind == Kind::kNull) return "null";
    if (kind == Kind::kBoolean) return number != 0 ? "true" : "false";
    if (kind == Kind::kNumber) return std::to_string(number);
    if (kind == Kind::kString) return '"' + std::string(static_cast<size_t>(number), 's') + '"';
    std::string all;
    for (size_t i = 0; i < items.size(); ++i) {
      all += (i > 0 ? "," : "") + (names.empty() ? "" : '"' + names[i] + "\":") + items[i].text();
    }
    return kind == Kind::kArray ? '[' + all + ']' : '{' + all + '}';
  }
};

std::string draw_name(std::mt19937& random) {
  return std::string(1, static_cast<char>('a' + random() % 3));
}

Plain draw_value(std::mt19937& random, int depth) {
  Plain value{static_cast<Kind>(depth > 0 && random() % 3 != 0 ? 4 + random() % 2 : random() % 4)};
  value.number = static_cast<int64_t>(random() % (value.kind == Kind::kBoolean ? 2 : 300));
  const bool is_long = random() % 16 == 0;
  for (size_t left = is_long ? 40 : random() % 5; value.is_container() && left > 0; --left) {
    Plain item = draw_value(random, is_long ? 0 : depth - 1);
    const std::string name = is_long ? "n" + std::to_string(left) : draw_name(random);
    (value.kind == Kind::kArray ? value.items.emplace_back() : value.member(name)) = item;
  }
  return value;
}

Plain plain_of(const Value& value) {
  Plain plain{value.kind()};
  if (plain.kind == Kind::kBoolean) plain.number = value.boolean() ? 1 : 0;
  if (plain.kind == Kind::kNumber) plain.number = value.number().whole;
  if (plain.kind == Kind::kString) plain.number = std::ssize(value.text());
  if (!plain.is_container()) return plain;
  value.for_each([&](std::string_view name, const Value& item) {
    if (plain.kind == Kind::kObject) plain.names.emplace_back(name);
    plain.items.push_back(plain_of(item));
    return true;
  });
  REQUIRE(plain.items.size() == value.size());
  return plain;
}

struct Command {
  Words words;
  std::string reply = "+OK\r\n";
};

std::string one_integer(size_t number) {
  return "*1\r\n:" + std::to_string(number) + "\r\n";
}

Command edit_array(std::mt19937& random, const std::string& path, Plain& array) {
  std::vector<Plain>& items = array.items;
  const auto choice = random() % 8;
  const size_t index = random() % (items.size() + 1);
  const auto place = items.begin() + static_cast<ptrdiff_t>(index);
  if (choice < 2 && index < items.size()) {
    const std::string popped = items[index].text();
    array.erase(index);
    return {{"JSON.ARRPOP", "k", path, std::to_string(index)}, "*1\r\n" + bulk_reply(popped)};
  }
  if (choice == 2) {
    const size_t last = index + random() % 30;
    items.resize(std::min(items.size(), last + 1));
    items.erase(items.begin(), items.begin() + static_cast<ptrdiff_t>(index));
    return {{"JSON.ARRTRIM", "k", path, std::to_string(index), std::to_string(last)},
            one_integer(items.size())};
  }
  const Plain added[] = {draw_value(random, 1), draw_value(random, 0)};
  items.insert(choice < 5 ? items.end() : place, std::begin(added), std::end(added));
  Words words = {choice < 5 ? "JSON.ARRAPPEND" : "JSON.ARRINSERT", "k", path};
  if (choice >= 5) words.push_back(std::to_string(index));
  for (const Plain& each : added) words.push_back(each.text());
  return {words, one_integer(items.size())};
}

// The commands that only one kind of value has.
Command edit_by_kind(std::mt19937& random, const std::string& path, Plain& value) {
  if (value.kind == Kind::kArray) return edit_array(random, path, value);
  if (value.kind == Kind::kObject) {
    const std::string name = draw_name(random);
    return {
        {"JSON.SET", "k", path + "." + name, (value.member(name) = draw_value(random, 2)).text()}};
  }
  if (value.kind == Kind::kBoolean) {
    return {{"JSON.TOGGLE", "k", path}, one_integer(static_cast<size_t>(value.number ^= 1))};
  }
  if (value.kind == Kind::kString) {
    return {{"JSON.STRAPPEND", "k", path, "\"ss\""},
            one_integer(static_cast<size_t>(value.number += 2))};
  }
  if (value.kind == Kind::kNull) return {{"JSON.GET", "k", path}, bulk_reply("[null]")};
  const bool multiplies = random() % 8 == 0;
  value.number = multiplies ? value.number * -1 : value.number + 7;
  return {{multiplies ? "JSON.NUMMULTBY" : "JSON.NUMINCRBY", "k", path, multiplies ? "-1" : "7"},
          bulk_reply("[" + value.text() + "]")};
}

// Draws a command, and does to the document what it should do.
Command draw_edit(std::mt19937& random, Plain& root) {
  std::string path = "$";
  Plain* parent = nullptr;
  Plain* value = &root;
  size_t index = 0;
  while (!value->items.empty() && random() % 4 != 0) {
    index = random() % value->items.size();
    path += value->names.empty() ? "[" + std::to_string(index) + "]" : "." + value->names[index];
    parent = std::exchange(value, &value->items[index]);
  }
  const auto choice = random() % 20;
  if (choice < 3 && (parent != nullptr || !root.is_container())) {
    return {{"JSON.SET", "k", path, (*value = draw_value(random, 2)).text()}};
  }
  if (choice < 6 && parent != nullptr && (parent != &root || root.items.size() > 1)) {
    parent->erase(index);
    return {{"JSON.DEL", "k", path}, ":1\r\n"};
  }
  if (choice == 6 || choice == 7) {
    const Plain patch = draw_value(random, 2);
    if (parent == nullptr && patch.kind != Kind::kObject) return edit_by_kind(random, path, *value);
    value->merge(patch);
    return {{"JSON.MERGE", "k", path, patch.text()}};
  }
  if (choice == 8 && parent != nullptr && !value->items.empty()) {
    *value = {value->kind};
    return {{"JSON.CLEAR", "k", path}, ":1\r\n"};
  }
  if (choice == 9) return {{"JSON.GET", "k", path}, bulk_reply("[" + value->text() + "]")};
  return edit_by_kind(random, path, *value);
}

Plain draw_root(std::mt19937& random) {
  Plain root{Kind::kObject};
  for (const char* name : {"a", "b", "c"}) root.member(name) = draw_value(random, 3);
  return root;
}

void write_something(std::mt19937& random, ModuleReplica& replica) {
  std::optional<Plain> root;
  replica.node.locked("k", [&] {
    LiveKey live(replica.node.client.executor(), 0, "k", INT64_MIN);
    if (live.key().is(kJson)) root = plain_of(value_in(live.key().entry()));
  });
  if (random() % 100 == 0) return void(replica(draw_key_command(random)));
  if (!root || random() % 100 == 0) {
    if (!root) replica("DEL k");
    REQUIRE(replica.node.run({"JSON.SET", "k", "$", draw_root(random).text()}) == "+OK\r\n");
    return;
  }
  if (random() % 40 == 0 && !root->items.empty()) {
    replica("JSON.DEL k $.*");
    REQUIRE(replica("EXISTS k") == ":0\r\n");
    return;
  }
  const Command command = draw_edit(random, *root);
  REQUIRE(replica.node.run(command.words) == command.reply);
  REQUIRE(replica("JSON.GET k") == bulk_reply(root->text()));
}

// With a path that may match nothing, values inside each other, or one value twice.
Words draw_wide_command(std::mt19937& random) {
  const char* const paths[] = {"$..*",     "$..a", "$.*",          "$..[0,0,-1]", "$..[?@>100]",
                               "$.*[::2]", "..b",  "$..['a','a']", "$.a.c",       "$"};
  const std::string value = draw_value(random, 1).text();
  const std::string index = std::to_string(static_cast<int>(random() % 5) - 2);
  const Words commands[] = {{"JSON.SET", value},
                            {"JSON.MERGE", value},
                            {"JSON.DEL"},
                            {"JSON.CLEAR"},
                            {"JSON.TOGGLE"},
                            {"JSON.STRAPPEND", "\"s\""},
                            {"JSON.NUMINCRBY", index},
                            {"JSON.ARRAPPEND", value},
                            {"JSON.ARRPOP", index},
                            {"JSON.ARRINSERT", "0", value},
                            {"JSON.ARRTRIM", index, "2"},
                            {"JSON.ARRINDEX", value},
                            {"JSON.MSET", value, "k", "$.a", value}};
  Words words = commands[random() % std::size(commands)];
  words.insert(words.begin() + 1, {"k", paths[random() % std::size(paths)]});
  return words;
}

int64_t memory_of(ModuleReplica& replica) {
  return replica.node.locked("k", [&] {
    LiveKey live(replica.node.client.executor(), 0, "k", INT64_MIN);
    return static_cast<int64_t>(document_bytes(live.key().entry()));
  });
}

std::string large_document() {
  std::string text = R"({"n":0,"list":[)";
  for (int i = 0; i < 5000; ++i) text += R"({"id":)" + std::to_string(i) + R"(,"name":"someone"},)";
  return text + "0]}";
}

struct Pair {
  explicit Pair(const std::string& document) {
    REQUIRE(a.node.run({"JSON.SET", "k", "$", document}) == "+OK\r\n");
    b.receive(a.take());
  }
  // All that b writes from now on is later than what a has written.
  void wait() { b.node.client.now_ms = a.node.client.now_ms += 10; }
  void check(const std::string& expected) {
    a.swap_writes(b);
    CHECK(a("JSON.GET k") == bulk_reply(expected));
    a.check_restart();
    b.check_restart();
  }

  ModuleReplica a{1};
  ModuleReplica b{2};
};

}  // namespace

TEST_CASE("commands do what they would to a plain document, alone, on a disk and on a ring") {
  for (uint32_t seed = 1; seed <= 30; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    EngineClient alone(commands_with_modules());
    ModuleReplica durable(1, seed);
    ModuleReplica shared(1, seed);
    durable.node.replica.set_sink(nullptr);
    Plain root = draw_root(random);
    Command command{{"JSON.SET", "k", "$", root.text()}};
    for (int step = 0; step < 200; ++step, command = draw_edit(random, root)) {
      CAPTURE(command.words[0] + " " + command.words[2]);
      const std::string whole = bulk_reply(root.text());
      REQUIRE(alone.run(command.words) == command.reply);
      REQUIRE(alone("JSON.GET k") == whole);
      for (ModuleReplica* replica : {&durable, &shared}) {
        REQUIRE(replica->node.run(command.words) == command.reply);
        REQUIRE((*replica)("JSON.GET k") == whole);
      }
    }
    durable.check_restart();
    shared.check_restart();
  }
}

TEST_CASE("commands with several matches do the same, however the document is kept") {
  std::mt19937 random(1);
  EngineClient alone(commands_with_modules());
  ModuleReplica durable(1);
  ModuleReplica shared(1);
  ModuleReplica follower(2);
  durable.node.replica.set_sink(nullptr);
  for (int step = 0; step < 3000; ++step) {
    const Words words = step % 8 == 0 ? Words{"JSON.SET", "k", "$", draw_root(random).text()}
                                      : draw_wide_command(random);
    CAPTURE(words[0] + " " + words[2]);
    const std::string reply = alone.run(words);
    const std::string whole = alone("JSON.GET k");
    for (ModuleReplica* replica : {&durable, &shared}) {
      REQUIRE(replica->node.run(words) == reply);
      REQUIRE((*replica)("JSON.GET k") == whole);
    }
    shared.swap_writes(follower);
    if (step % 200 == 7) durable.check_restart();
  }
}

TEST_CASE("replicas converge under reordering, repair and restarts") {
  const char* more = std::getenv("DYNO_JSON_SEEDS");
  const uint64_t seeds = parse_uint64(more != nullptr ? more : "").value_or(60);
  for (uint32_t seed = 1; seed <= seeds; ++seed) check_history(seed, 80, write_something);
}

TEST_CASE("concurrent writes to different paths survive, and increments add up") {
  Pair pair(R"({"n":1,"x":0.5,"list":[1],"o":{"a":1,"b":2}})");
  for (const char* line : {"JSON.NUMINCRBY k $.n 2", "JSON.NUMINCRBY k $.x 0.25",
                           "JSON.ARRAPPEND k $.list 2", "JSON.SET k $.o.a 5", "JSON.SET k $.p 1"}) {
    pair.a(line);
  }
  pair.wait();
  for (const char* line : {"JSON.NUMINCRBY k $.n 4", "JSON.NUMINCRBY k $.x 1",
                           "JSON.ARRAPPEND k $.list 3", "JSON.DEL k $.o.b", "JSON.SET k $.q 2"}) {
    pair.b(line);
  }
  pair.check(R"({"n":7,"x":1.75,"list":[1,2,3],"o":{"a":5},"p":1,"q":2})");
}

TEST_CASE("increments on one replica give the doubles that a plain document would") {
  Pair pair("[0.1]");
  pair.a("JSON.NUMINCRBY k $[0] 0.2");
  pair.a("JSON.NUMINCRBY k $[0] 0.3");
  pair.check("[0.6000000000000001]");
}

TEST_CASE("a removal hides a member of an older write that it had not seen") {
  Pair pair(R"({"o":{}})");
  pair.a(R"(JSON.SET k $.o '{"x":1,"y":2}')");
  pair.wait();
  pair.b("JSON.SET k $.o.x 3");
  pair.b("JSON.DEL k $.o.x");
  pair.check(R"({"o":{"y":2}})");
  pair.b.node.collect(pair.b.node.replica.clock().last());
  pair.b.check_restart();
  pair.b.check_repair(100);
}

TEST_CASE("a deleted document does not return as a fragment") {
  Pair pair(R"({"a":1})");
  pair.a("JSON.DEL k");
  pair.wait();
  pair.b("JSON.SET k $.b 2");
  pair.a.swap_writes(pair.b);
  CHECK(pair.b("EXISTS k") == ":0\r\n");
}

TEST_CASE("the key goes with the root's last member, but a member from another rack stays") {
  Pair pair(R"({"a":1})");
  CHECK(pair.a("JSON.DEL k $.a") == ":1\r\n");
  CHECK(pair.a("EXISTS k") == ":0\r\n");
  pair.a.check_restart();
  pair.a.check_repair(100);
  SUBCASE("without one") {
    pair.a.swap_writes(pair.b);
    CHECK(pair.b("EXISTS k") == ":0\r\n");
    for (ModuleReplica* each : {&pair.a, &pair.b}) {
      each->node.collect(each->node.replica.clock().last());
      CHECK(each->log.bytes() == 0);
    }
    pair.b("JSON.SET k $ {}");
    pair.check("{}");
  }
  SUBCASE("with one") {
    pair.b("JSON.SET k $.b 2");
    pair.check(R"({"b":2})");
    pair.a(R"(JSON.MERGE k $ '{"b":null}')");
    pair.check("{}");
  }
}

TEST_CASE("merges that create the same object keep each other's members") {
  Pair pair(R"({"old":1,"n":0})");
  pair.a("JSON.DEL k $.old");
  pair.check(R"({"n":0})");
  pair.a(R"(JSON.MERGE k $ '{"o":{"x":1,"p":{"x":1}},"old":{"x":1}}')");
  pair.wait();
  pair.b(R"(JSON.MERGE k $.o '{"p":{"y":2},"y":2}')");
  pair.b(R"(JSON.MERGE k $ '{"old":{"y":2}}')");
  pair.check(R"({"n":0,"o":{"x":1,"p":{"x":1,"y":2},"y":2},"old":{"x":1,"y":2}})");
  pair.a.check_repair(100);
}

TEST_CASE("insertions keep their order, however often they divide one gap") {
  Pair pair("[0,1000]");
  std::vector<int> expected = {0, 1000};
  for (int i = 1; i < 500; ++i) {
    const size_t middle = expected.size() / 2;
    expected.insert(expected.begin() + static_cast<ptrdiff_t>(middle), i);
    pair.a("JSON.ARRINSERT k $ " + std::to_string(middle) + " " + std::to_string(i));
  }
  std::string text;
  for (int number : expected) text += (text.empty() ? "[" : ",") + std::to_string(number);
  pair.check(text + "]");
}

TEST_CASE("a write costs its path, on the network and in memory") {
  const std::string document = large_document();
  Pair pair(document);
  const int64_t before = memory_of(pair.a);
  CHECK(before < std::ssize(document));
  for (const char* line : {"JSON.NUMINCRBY k $.list[4000].id 1", "JSON.ARRAPPEND k $.list 1",
                           "JSON.SET k $.list[7].name 1", "JSON.ARRPOP k $.list 0"}) {
    pair.a(line);
    const std::vector<std::string> frames = pair.a.take();
    CHECK(frames.at(0).size() < 128);
    pair.b.receive(frames);
  }
  CHECK(memory_of(pair.a) < before + 4096);
  CHECK(pair.a.check_repair(100) > 2);
  pair.a("JSON.DEL k $.list");
  pair.check(R"({"n":0})");
  CHECK(memory_of(pair.b) < 1024);
  CHECK(pair.b.log.bytes() < 256);
}

TEST_CASE("a queue leaves nothing behind") {
  Pair pair(R"({"jobs":[]})");
  for (int i = 0; i < 1000; ++i) {
    pair.a("JSON.ARRAPPEND k $.jobs 1");
    pair.a("JSON.ARRPOP k $.jobs 0");
  }
  pair.check(R"({"jobs":[]})");
  pair.b.node.collect(pair.b.node.replica.clock().last());
  CHECK(memory_of(pair.b) < 512);
  CHECK(pair.b.log.bytes() < 256);
}

}  // namespace dyno::json::json_replicas_test
