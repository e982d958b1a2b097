// SPDX-License-Identifier: Apache-2.0
//
// Packed rows against a vector of them.
#include "engine/replica/record/packed_rows.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <random>
#include <vector>

namespace dyno::packed_rows_test {
namespace {

using Rows = PackedRows<3, RowLayout::kOrdered>;
using TaggedRows = PackedRows<3, RowLayout::kTagged>;

void check_equal(const auto& rows, const std::vector<Rows::Row>& model) {
  REQUIRE(rows.size() == model.size());
  for (size_t i = 0; i < model.size(); ++i) REQUIRE(rows.at(i) == model[i]);
}

// Rows of numbers of up to so many bits; column 0 lies around 2^46.
void run_against_model(uint32_t seed, int bits, size_t rows_max) {
  std::mt19937_64 random(seed);
  auto number = [&] { return random() >> (64 - bits) >> random() % 4; };
  Rows rows;
  std::vector<Rows::Row> model;
  for (int i = 0; i < 3000; ++i) {
    Rows::Row row = {(uint64_t{1} << 46) + (number() >> 12), number(), random() % 2};
    size_t at = random() % (model.size() + 1);
    if (random() % 5 < 2 && at < model.size()) {
      rows.set(at, row);
      model[at] = row;
    } else if (model.size() < rows_max && random() % 3 != 0) {
      rows.insert(at, row);
      model.insert(model.begin() + static_cast<ptrdiff_t>(at), row);
    } else if (at < model.size()) {
      size_t count =
          1 + random() % std::min<size_t>(model.size() - at, random() % 20 == 0 ? 99 : 3);
      rows.erase(at, count);
      auto from = model.begin() + static_cast<ptrdiff_t>(at);
      model.erase(from, from + static_cast<ptrdiff_t>(count));
    }
    check_equal(rows, model);
    if (at < model.size()) REQUIRE(rows.at(at, 1) == model[at][1]);
  }
  rows.assign(model);
  check_equal(rows, model);
  rows.insert(0, {1, 2, 0});
  rows.erase(0, 1);
  check_equal(rows, model);
  rows.erase(0, rows.size());
  CHECK(rows.empty());
  CHECK(rows.memory_bytes() == 0);
}

TEST_CASE("packed rows are what a vector of rows is") {
  run_against_model(1, 1, 4);
  run_against_model(2, 9, 40);
  run_against_model(3, 48, 90);
}

// Up to 57 bits they are read and written as one number, else one by one.
TEST_CASE("rare columns keep their numbers, however wide they are together") {
  using WithRare = PackedRows<11, RowLayout::kTagged, 8>;
  for (const unsigned bits : {1, 7, 8, 30, 57}) {
    CAPTURE(bits);
    std::mt19937_64 random(bits);
    WithRare rows;
    std::vector<WithRare::Row> model;
    for (int step = 0; step < 300; ++step) {
      WithRare::Row row{random() % 1000, random() >> 18};
      for (size_t c = 2; c < 10; ++c) row[c] = random() % 4 == 0 ? random() >> (64 - bits) : 0;
      row.back() = random() % 256;
      const size_t at = std::min<size_t>(random() % 30, model.size());
      at == model.size() ? rows.insert(at, row) : rows.set(at, row);
      model.resize(std::max(model.size(), at + 1));
      model[at] = row;
      for (size_t i = 0; i < model.size(); ++i) REQUIRE(rows.at(i) == model[i]);
      std::fill_n(row.begin() + 2, 8, 0);
      REQUIRE(rows.usual_at(at) == row);
    }
  }
}

TEST_CASE("tagged rows are found among others with the same tag or the same number") {
  TaggedRows rows;
  std::vector<TaggedRows::Row> model;
  CHECK(rows.find(0, 1, 0) == 0);
  for (uint64_t i = 0; i < 60; ++i) {
    model.push_back({i * i * i, i / 4, i % 4 * 85});
    rows.insert(i, model.back());
  }
  for (; !model.empty(); model.pop_back(), rows.erase(model.size(), 1)) {
    check_equal(rows, model);
    for (size_t i = 0; i < 60; ++i) {
      REQUIRE(rows.find(static_cast<uint8_t>(i % 4 * 85), 1, i / 4) == std::min(i, model.size()));
    }
  }
}

TEST_CASE("tagged rows take as many bits as their numbers") {
  TaggedRows rows;
  for (uint64_t i = 0; i < 64; ++i) rows.insert(i, {(uint64_t{1} << 46) + i, 7, 1});
  // 6, 3 and 8 bits, and some room to grow.
  CHECK(rows.memory_bytes() >= 64 * 17 / 8);
  CHECK(rows.memory_bytes() <= 64 * 17 / 8 + 48);
}

}  // namespace
}  // namespace dyno::packed_rows_test
