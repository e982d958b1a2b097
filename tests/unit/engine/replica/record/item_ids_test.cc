// SPDX-License-Identifier: Apache-2.0
//
// Identities of a list's elements against a sorted vector.
#include "engine/replica/record/item_ids.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <random>
#include <vector>

namespace dyno::item_ids_test {
namespace {

void check_equal(const ItemIds& ids, const std::vector<ItemId>& model) {
  REQUIRE(ids.size() == model.size());
  std::vector<ItemId> walked;
  ids.for_each_run(0, ids.size(), [&](ItemId first, uint32_t count) {
    for (uint32_t i = 0; i < count; ++i) {
      walked.push_back(first);
      first.index += first.head ? UINT32_MAX : 1;
    }
  });
  REQUIRE(walked == model);
  for (size_t i = 0; i < model.size(); i += 1 + model.size() / 50) {
    REQUIRE(ids.at(i) == model[i]);
    REQUIRE(ids.find(model[i]) == i);
  }
}

// All of one command's items in a range of indexes are there.
void replace_range(ItemIds& ids, std::vector<ItemId>& model, ItemId first, uint32_t count) {
  auto is_in_range = [&](const ItemId& id) {
    return id.head == first.head && id.stamp == first.stamp && id.index - first.index < count &&
           id.is_pushed();
  };
  REQUIRE(std::erase_if(model, is_in_range) == ids.count_of(first, count));
  ids.for_each_range(first, count,
                     [&](ItemIds::Range here) { ids.erase(here.position, here.count); });
  const size_t position = ids.insert(first, count);
  for (uint32_t i = 0; i < count; ++i, ++first.index) {
    model.insert(std::lower_bound(model.begin(), model.end(), first, comes_before), first);
  }
  first.index -= first.head ? 1 : count;
  REQUIRE(ids.at(position) == first);
}

// Identities of `stamps` commands of up to `indexes` elements at either end.
void run_against_model(uint32_t seed, uint32_t stamps, uint32_t indexes, int steps) {
  std::mt19937 random(seed);
  ItemIds ids;
  std::vector<ItemId> model;
  for (int i = 0; i < steps; ++i) {
    ItemId id{random() % 2 == 0, static_cast<uint32_t>(random() % indexes),
              (1 + random() % stamps) << kStampRackBits | 1};
    if (random() % 4 == 0) {
      id.offset = random() % 2 == 0 ? 1 : -(int64_t{1} << random() % 55);
      id.inserted = id.stamp + (Stamp{1} << random() % 60);
    }
    auto at = std::lower_bound(model.begin(), model.end(), id, comes_before);
    auto position = static_cast<size_t>(at - model.begin());
    REQUIRE(ids.lower_bound(id) == position);
    bool is_there = at != model.end() && *at == id;
    REQUIRE(ids.find(id).has_value() == is_there);
    if (!is_there && random() % 4 < (i < steps / 2 ? 4u : 1u)) {
      REQUIRE(ids.insert(id) == position);
      model.insert(at, id);
    } else if (random() % 4 == 0) {
      replace_range(ids, model, id.anchor(), 1 + random() % indexes);
    } else if (!model.empty() && random() % 2 == 0) {
      size_t first = random() % model.size();
      size_t count = random() % std::min<size_t>(model.size() - first + 1, 8);
      ids.erase(first, count);
      auto from = model.begin() + static_cast<ptrdiff_t>(first);
      model.erase(from, from + static_cast<ptrdiff_t>(count));
    }
    if (i % (steps / 20) == 0) check_equal(ids, model);
  }
  check_equal(ids, model);
  ids.erase(0, ids.size());
  CHECK(ids.empty());
  CHECK(ids.memory_bytes() <= sizeof(void*) * 64);
}

TEST_CASE("identities of elements lie as in a sorted vector") {
  run_against_model(1, 3, 20, 2'000);
  run_against_model(2, 40, 10, 4'000);
  run_against_model(3, 5'000, 3, 20'000);
}

TEST_CASE("there is room for insertions that follow each other, and for many at random places") {
  std::mt19937 random(1);
  enum Where { kAfterFirst, kBeforeLast, kAnywhere };
  for (const Where where : {kAfterFirst, kBeforeLast, kAnywhere}) {
    for (const bool head : {false, true}) {
      ItemIds ids;
      (void)ids.insert({head, 0, 257}, 2);
      for (Stamp i = 2; i < (where == kAnywhere ? 1'000 : 50'000); ++i) {
        const size_t at = where == kAfterFirst   ? 1
                          : where == kBeforeLast ? i - 1
                                                 : 1 + random() % (i - 1);
        const auto id = id_between(ids.at(at - 1), ids.at(at), i << kStampRackBits | 1);
        REQUIRE(id.has_value());
        REQUIRE(ids.insert(*id) == at);
      }
    }
  }
}

TEST_CASE("an inserted element does not take the place of its anchor") {
  const auto beside = [](int64_t offset) { return ItemId{false, 0, 257, offset, 513}; };
  CHECK(id_between(beside(-1), beside(1), 769) == std::nullopt);
  CHECK(id_between(beside(1), beside(2), 769) == std::nullopt);
  CHECK(id_between(beside(-2), beside(1), 769)->offset == -1);
  CHECK(id_between(beside(-1), beside(2), 769)->offset == 1);
}

TEST_CASE("every other element of a long run is erased") {
  constexpr uint32_t kLeft = 70'000;
  ItemIds ids;
  (void)ids.insert({false, 0, 257}, 2 * kLeft);
  for (size_t i = 0; i < kLeft; ++i) ids.erase(i, 1);
  CHECK(ids.size() == kLeft);
  CHECK(ids.find({false, 2 * kLeft - 1, 257}) == kLeft - 1);
}

// It takes minutes where each counts what lies before it.
TEST_CASE("an end of a long list is near") {
  constexpr size_t kMany = 10'000'000;
  ItemIds ids;
  bool is_last = true;
  for (size_t i = 0; i < kMany; ++i) {
    is_last &= ids.insert({false, 0, Stamp{i} << kStampRackBits | 1}) == i;
  }
  CHECK(is_last);
}

TEST_CASE("what one command pushed is one run") {
  ItemIds ids;
  for (uint32_t i = 0; i < 100'000; ++i) (void)ids.insert({false, i, 257});
  CHECK(ids.memory_bytes() < 200);
  size_t runs = 0;
  ids.for_each_run(0, ids.size(), [&](const ItemId&, uint32_t) { ++runs; });
  CHECK(runs == 1);
}

}  // namespace
}  // namespace dyno::item_ids_test
