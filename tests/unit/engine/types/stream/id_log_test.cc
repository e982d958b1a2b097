// SPDX-License-Identifier: Apache-2.0
//
// The log of a stream holds what an ordered map would.
#include "engine/types/stream/id_log.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <map>
#include <random>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace dyno::id_log_test {
namespace {

using Model = std::map<StreamId, std::pair<std::string, std::string>>;
using Listed = std::vector<std::tuple<StreamId, std::string, std::string>>;

Listed listed(const Model& model, IdRange range) {
  Listed all;
  for (auto at = model.lower_bound(range.first); at != model.end() && at->first <= range.last;
       ++at) {
    all.emplace_back(at->first, at->second.first, at->second.second);
  }
  return all;
}

void check_equal(const IdLog& log, const Model& model, IdRange range) {
  Listed found;
  const auto collect = [&](const IdLog::Item& item) {
    found.emplace_back(item.id, item.names, item.values);
    return true;
  };
  const Listed expected = listed(model, range);
  log.for_each(range, collect);
  REQUIRE((found == expected));
  found.clear();
  log.for_each_reverse(range, collect);
  std::ranges::reverse(found);
  REQUIRE((found == expected));
  const IdLog::Stretch stretch = log.first_stretch(range);
  REQUIRE((stretch.count == 0) == expected.empty());
  if (stretch.count == 0) return;
  REQUIRE((stretch.ids.first == std::get<0>(expected.front())));
  REQUIRE((stretch.ids.last == std::get<0>(expected.at(stretch.count - 1))));
}

}  // namespace

TEST_CASE("any changes leave what a map has") {
  for (uint32_t seed = 1; seed <= 12; ++seed) {
    std::mt19937 random(seed);
    const auto id = [&] {
      return random() % 500 == 0 ? StreamId::max() : StreamId{random() % 300, random() % 5 * 100};
    };
    const int64_t used_before = memory::thread_used_bytes();
    {
      IdLog log;
      Model model;
      for (int step = 0; step < 3000; ++step) {
        const StreamId first = id();
        if (random() % 8 != 0) {
          const std::string names = random() % 5 == 0 ? "other" : "names";
          const std::string values(random() % (seed % 3 == 0 ? 3000 : 20), 'v');
          log.put({first, names, values});
          model[first] = {names, values};
        } else {
          const IdRange range{first, random() % 30 == 0 ? id() : StreamId{first.ms, UINT64_MAX}};
          const Listed going = listed(model, range);
          REQUIRE(log.erase(range) == going.size());
          for (const auto& each : going) model.erase(std::get<0>(each));
        }
        REQUIRE(log.size() == model.size());
        if (step % 20 == 0) check_equal(log, model, {id(), id()});
      }
      check_equal(IdLog(log), model, {});
    }
    CHECK(memory::thread_used_bytes() == used_before);
  }
}

TEST_CASE("an item with the names of its block takes a few bytes besides its values") {
  constexpr uint64_t kCount = 100'000;
  const std::string values(20, 'v');
  IdLog log;
  for (uint64_t i = 0; i < kCount; ++i)
    log.put({{1'800'000'000'000 + i / 7, i % 7}, "names", values});
  CHECK(log.memory_bytes() < kCount * (values.size() + 7));
}

TEST_CASE("a log that is trimmed as it grows keeps its size") {
  IdLog log;
  size_t early_bytes = 0;
  for (uint64_t i = 1; i <= 200'000; ++i) {
    log.put({{i, 0}, "n", "value"});
    if (i > 1000) REQUIRE(log.erase({{}, {i - 1000, 0}}) == 1);
    if (i == 5000) early_bytes = log.memory_bytes();
  }
  CHECK(log.size() == 1000);
  CHECK(log.memory_bytes() < early_bytes * 3 / 2);
}

}  // namespace dyno::id_log_test
