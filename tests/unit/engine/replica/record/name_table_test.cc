// SPDX-License-Identifier: Apache-2.0
//
// The table of names against a plain map, and its rounds while it grows and shrinks.
#include "engine/replica/record/name_table.h"

#include <doctest/doctest.h>

#include <map>
#include <random>
#include <string>
#include <vector>

#include "engine/memory/memory.h"
#include "engine/replica/delta/element_name.h"

namespace dyno::name_table_test {
namespace {

void add(NameTable& table, size_t number) {
  const std::string name = std::to_string(number);
  table.put(table.find(name), name, {});
}

using Bytes = std::vector<uint8_t>;

TEST_CASE("rows keep their values and flags, whatever their sizes, and leave no memory behind") {
  const int64_t before = memory::used_bytes();
  {
    std::mt19937 random(1);
    NameTable table;
    std::map<std::string, Bytes> model;
    for (int step = 0; step < 30'000; ++step) {
      const size_t number = random() % 2000;
      const std::string name(number % 100 == 0 ? number * 10 : number / 10, "ab\0"[number % 3]);
      const NameTable::Row row = table.find(name);
      REQUIRE(static_cast<bool>(row) == model.contains(name));
      const Bytes value(random() % 40, static_cast<uint8_t>(step));
      if (!row) {
        table.put(row, name, model[name] = value).set_flags(name.size() % 4);
        continue;
      }
      REQUIRE(Bytes(row->value(), row->value() + model[name].size()) == model[name]);
      REQUIRE(row.flags() == name.size() % 4);
      if (random() % 2 == 0) {
        table.put(row, name, model[name] = value);
      } else {
        table.erase(row);
        model.erase(name);
      }
    }
    CHECK(table.size() == model.size());
    CHECK(table.memory_bytes() == doctest::Approx(memory::used_bytes() - before).epsilon(0.05));
  }
  CHECK(memory::used_bytes() == before);
}

TEST_CASE("a round meets each row once, some at a time, while others come and go") {
  constexpr int kRows = 20'000;
  for (const int added : {0, 60}) {
    NameTable table;
    int next = 0;
    while (next < kRows) add(table, next++);
    std::map<std::string, int> met;
    for (bool has_ended = false; !has_ended;) {
      const size_t before = met.size();
      has_ended = table.visit_next(100, [&](const NameTable::Node& node) {
        ++met[std::string(node.name())];
        if (!node.name().ends_with('0')) table.erase(table.find(node.name()));
      });
      REQUIRE(met.size() - before < 250);
      REQUIRE(table.is_between_rounds() == has_ended);
      for (int i = 0; i < added; ++i) add(table, next++);
    }
    for (int i = 0; i < kRows; ++i) REQUIRE(met[std::to_string(i)] == 1);
  }
}

TEST_CASE("a step that has room for all rows meets all, even in the middle of a round") {
  NameTable table;
  for (int i = 0; i < 3000; ++i) add(table, i);
  CHECK_FALSE(table.visit_next(1000, [](const NameTable::Node&) {}));
  size_t met = 0;
  CHECK(table.visit_next(table.size(), [&](const NameTable::Node&) { ++met; }));
  CHECK(met == table.size());
}

TEST_CASE("a round ends with the last row") {
  NameTable table;
  for (int i = 0; i < 3000; ++i) add(table, i);
  CHECK_FALSE(table.visit_next(1000, [](const NameTable::Node&) {}));
  for (int i = 0; i < 3000; ++i) table.erase(table.find(std::to_string(i)));
  CHECK(table.is_between_rounds());
  CHECK(table.scan(0, 1, [](NameTable::Row) {}) == 0);
}

TEST_CASE("the name of an element of any length has its type and its bytes") {
  for (std::string element; element.size() < 300; element += static_cast<char>(element.size())) {
    const ElementName name(Type::kZSet, element);
    REQUIRE(ElementName::type_of(name) == Type::kZSet);
    REQUIRE(ElementName::element_of(name) == element);
  }
}

}  // namespace
}  // namespace dyno::name_table_test
