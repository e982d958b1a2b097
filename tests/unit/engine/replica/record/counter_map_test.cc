// SPDX-License-Identifier: Apache-2.0
//
// A key's counters, packed and as objects, against a plain map of objects.
#include "engine/replica/record/counter_map.h"

#include <doctest/doctest.h>

#include <array>
#include <map>
#include <random>
#include <set>
#include <string>
#include <utility>

#include "engine/memory/memory.h"

namespace dyno::counter_map_test {
namespace {

std::string describe(const SharedCounter& counter) {
  auto totals = [](const std::vector<Total>& all) {
    std::string text;
    for (const Total& each : all) {
      text += ' ' + std::to_string(each.actor) + ':' + std::to_string(each.generation) + ':' +
              std::to_string(each.stamp) + ':' +
              std::to_string(static_cast<int64_t>(each.sum.whole)) + ':' +
              std::to_string(each.sum.part);
    }
    return text;
  };
  const SharedCounter::Base& base = counter.base();
  return std::to_string(static_cast<int>(counter.type())) + ' ' + std::to_string(base.stamp) +
         (base.exists ? " exists " : " ") + base.text + ' ' + std::to_string(base.score) +
         totals(counter.totals()) + " observed" + totals(counter.observed());
}

std::map<std::string, std::string> describe(const CounterMap& map) {
  std::map<std::string, std::string> all;
  map.for_each([&](std::string_view name, const SharedCounter& counter) {
    CHECK(all.emplace(name, describe(counter)).second);
  });
  return all;
}

Digest bases_of(const CounterMap& map, const DigestHash& hash, Stamp floor) {
  Digest sum;
  map.for_each([&](std::string_view name, const SharedCounter& counter) {
    const Stamp stamp = counter.base().stamp;
    if (stamp >= floor) sum += hash.term(0, hash.element(name), stamp);
  });
  return sum;
}

std::string name_of(Type type, int element) {
  return std::string(1, static_cast<char>(type)) + "element:" + std::to_string(element);
}

TEST_CASE("spent counters are left out until they are incremented again") {
  CounterMap map;
  const auto unspent = [&] {
    map.pack();
    int count = 0;
    map.for_each_unspent([&](std::string_view, const SharedCounter&) { ++count; });
    return count;
  };
  for (int i = 0; i < 3; ++i) (void)map.add(name_of(Type::kHash, i)).add(1, 257, {.whole = 1});
  (void)map.find(name_of(Type::kHash, 0))->set_base({.stamp = 257, .exists = true, .text = "5"});
  CHECK(unspent() == 3);
  map.change_all([](std::string_view, SharedCounter& counter) { counter.observe_all(); }, false);
  CHECK(unspent() == 1);
  (void)map.find(name_of(Type::kHash, 1))->add(1, 513, {.whole = 1});
  CHECK(unspent() == 2);
  CHECK(describe(map).size() == 3);
}

TEST_CASE("a few counters among many spent ones are all found, as they come and go") {
  constexpr int kCounters = 4000;
  std::mt19937 random(11);
  CounterMap map;
  for (int i = 0; i < kCounters; ++i) (void)map.add(name_of(Type::kHash, i));
  std::set<std::string> model;
  for (Stamp stamp = 257; stamp < 257 + 5000 * 256; stamp += 256) {
    const std::string name = name_of(Type::kHash, static_cast<int>(random() % kCounters));
    SharedCounter* counter = map.find(name);
    if (counter != nullptr && random() % 10 == 0) {
      map.erase(name);
      model.erase(name);
    } else {
      (void)(counter != nullptr ? *counter : map.add(name)).add(1, stamp, {.whole = 1});
      model.insert(name);
    }
    map.pack();
    std::set<std::string> found;
    map.for_each_unspent([&](std::string_view each, const SharedCounter&) { found.emplace(each); });
    REQUIRE(found == model);
    // Often enough for both: a list that lasts, and one that grows too long.
    if (random() % 100 != 0) continue;
    map.change_all([](std::string_view, SharedCounter& each) { each.observe_all(); }, false);
    model.clear();
  }
}

// Changes counters of `elements` names and the first `type_count` types at random.
void check_against_model(uint64_t seed, int steps, uint64_t elements, uint64_t type_count) {
  std::mt19937_64 random(seed);
  CounterMap map;
  std::map<std::string, std::string> model;
  const DigestHash hash(7);
  const Type types[] = {Type::kZSet, Type::kHash, Type::kString};
  for (int step = 0; step < steps; ++step) {
    const Type type = types[random() % type_count];
    const std::string name = name_of(type, static_cast<int>(random() % elements));
    CHECK(map.has(name) == model.contains(name));
    SharedCounter* counter = map.find(name);
    CHECK((counter != nullptr) == model.contains(name));
    CHECK(map.has(name) == model.contains(name));
    if (counter == nullptr) counter = &map.add(name);
    REQUIRE(counter->type() == type);
    const Stamp stamp = make_stamp(kStampEpochMs + step, 0, 1);
    switch (random() % 8) {
      case 0:
        map.erase(name);
        model.erase(name);
        counter = nullptr;
        break;
      case 1:
        (void)counter->set_base({stamp, true, type == Type::kZSet ? "" : std::to_string(step),
                                 type == Type::kZSet ? step * 0.5 : 0});
        break;
      case 2:
        (void)counter->set_base({.stamp = stamp});
        break;
      case 3:
        counter->observe_all();
        break;
      default:
        // Now and then one has more actors than a few bytes tell.
        (void)counter->add(make_actor(static_cast<uint8_t>(1 + random() % 5), 1), stamp,
                           {.whole = step, .part = step % 3 == 0 ? 0.25L : 0});
    }
    if (counter != nullptr) model[name] = describe(*counter);
    if (random() % 3 != 0) map.pack();
    CHECK(map.size() == model.size());
    if (step % 100 == 0) CHECK(describe(map) == model);
    if (step % 300 == 0) {
      map.change_all([&](std::string_view each, SharedCounter& changed) {
        if (random() % 4 == 0) (void)changed.set_base({.stamp = stamp});
        model[std::string(each)] = describe(changed);
      });
    }
    if (step % 700 == 0) CHECK(map.bases(hash, UINT64_MAX) == Digest{});
    if (step % 10 != 0) continue;
    const Stamp floor = make_stamp(kStampEpochMs + step / 2000 * 1000, 0, 0);
    CHECK(map.bases(hash, floor) == bases_of(map, hash, floor));
  }
  CHECK(describe(map) == model);
}

TEST_CASE("counters are what they were, whether packed or not") {
  check_against_model(7, 20'000, 300, 3);
}

TEST_CASE("a few counters are what they were, also when they become too many or of two types") {
  for (uint64_t seed = 0; seed < 60; ++seed) {
    CAPTURE(seed);
    check_against_model(seed, 700, 1 + seed % 12, seed % 5 == 0 ? 2 : 1);
  }
}

TEST_CASE(
    "a few counters are what they were after their bytes were written, whatever their stamps") {
  std::mt19937_64 random(3);
  for (int round = 0; round < 3000; ++round) {
    const Stamp middle = random();
    const auto stamp = [&] { return middle ^ (random() >> random() % 64); };
    FewCounters few;
    std::map<std::string, std::string> model;
    for (int i = 0;; ++i) {
      SharedCounter counter(Type::kHash);
      const Stamp generation = stamp();
      const int shift = static_cast<int>(random() % 70);
      const __int128 whole = (__int128{static_cast<int64_t>(random())} * 64) >> shift;
      (void)counter.add_total({.actor = random() % 4 == 0 ? 2U : 1U,
                               .generation = generation,
                               .stamp = random() % 2 == 0 ? generation : stamp(),
                               .sum = {.whole = whole, .part = random() % 8 == 0 ? 0.5L : 0}});
      if (random() % 8 == 0) counter.observe_all();
      if (random() % 8 == 0) (void)counter.set_base({stamp(), true, "7"});
      const std::string name = name_of(Type::kHash, i) + std::string(random() % 20, 'x');
      if (!few.add(name, counter)) break;
      REQUIRE(few.read(name)->totals() == counter.totals());
      model[name] = describe(counter);
    }
    std::array<uint8_t, FewCounters::kBytesMax> bytes;
    const Stamp latest = stamp();
    const uint8_t* end = few.write(bytes.data(), latest);
    FewCounters copy;
    CHECK(copy.read(bytes.data(), Type::kHash, latest) == end);
    CHECK(copy.size() == model.size());
    CHECK(describe(CounterMap(std::move(copy))) == model);
  }
}

TEST_CASE("a few counters keep their names, however much of them they share") {
  std::mt19937 random(5);
  for (int round = 0; round < 2000; ++round) {
    const std::string shared(random() % 400 >> random() % 6, 'a');
    FewCounters few;
    std::map<std::string, std::string> model;
    for (int step = 1; step < 60; ++step) {
      std::string name(1, static_cast<char>(Type::kHash));
      name += shared.substr(random() % 10 == 0 ? random() % (shared.size() + 1) : 0);
      // A sum of 1 is the byte 2, which is followed by the name.
      while (random() % 3 != 0) name += "a\2"[random() % 2];
      SharedCounter taken(Type::kString);
      REQUIRE((few.take(name, &taken) ? describe(taken) : "") == model[name]);
      model.erase(name);
      SharedCounter counter(Type::kHash);
      (void)counter.add(1 + random() % 2, make_stamp(kStampEpochMs + step, 0, 1), {.whole = 1});
      if (random() % 4 != 0 && few.add(name, counter)) model[name] = describe(counter);
    }
    REQUIRE(describe(CounterMap(std::move(few))) == model);
  }
}

TEST_CASE("a counter that gets too many actors for its row is still there once") {
  for (const bool is_open : {true, false}) {
    CounterMap map;
    for (int i = 0; i < 300; ++i) (void)map.add(name_of(Type::kHash, i)).add(1, 257, {.whole = 1});
    map.pack();
    const std::string name = name_of(Type::kHash, 7);
    if (is_open) (void)map.find(name);
    map.change_all([&](std::string_view each, SharedCounter& counter) {
      for (Actor actor = 1; each == name && actor <= 100; ++actor) {
        (void)counter.add(actor, 513, {.whole = 1});
      }
    });
    map.pack();
    CHECK(map.size() == 300);
    CHECK(describe(map).size() == 300);
    CHECK(map.read(name)->text({}) == "101");
  }
}

TEST_CASE("the last of many counters leaves the table when it changes") {
  CounterMap map;
  for (int i = 0; i < 300; ++i) (void)map.add(name_of(Type::kHash, i)).add(1, 257, {.whole = 1});
  map.pack();
  REQUIRE(map.as_few() == nullptr);
  for (int i = 0; i < 300; ++i) {
    REQUIRE(map.find(name_of(Type::kHash, i)) != nullptr);
    if (i < 299) map.erase(name_of(Type::kHash, i));
    map.pack();
  }
  CHECK(map.as_few() != nullptr);
  CHECK(map.size() == 1);
}

TEST_CASE("a round meets every counter once, some at a time, whatever comes and goes") {
  CounterMap map;
  const auto add = [&map](int number) {
    // Every other one has more actors than a few bytes tell.
    for (int rack = 1; rack <= 1 + number % 2 * 5; ++rack) {
      const std::string name = name_of(Type::kZSet, number);
      SharedCounter* counter = map.find(name);
      if (counter == nullptr) counter = &map.add(name);
      const Stamp stamp = make_stamp(kStampEpochMs + number, 0, static_cast<uint8_t>(rack));
      (void)counter->add(make_actor(static_cast<uint8_t>(rack), 1), stamp, {.part = 1});
    }
    map.pack();
  };
  for (int i = 0; i < 2000; ++i) add(i);
  CHECK_FALSE(map.is_calm());
  for (bool changes : {true, false}) {
    std::map<std::string, int> met;
    int calls = 1;
    int most = 0;
    for (bool has_ended = false; !has_ended; ++calls) {
      int count = 0;
      has_ended = map.visit_next(100, [&](std::string_view name, const SharedCounter&) {
        ++met[std::string(name)];
        ++count;
        return false;
      });
      most = std::max(most, count);
      if (changes) add(2000 + calls);
    }
    CHECK(calls > 15);
    CHECK(most < 300);
    for (int i = 0; i < 2000; ++i) CHECK(met[name_of(Type::kZSet, i)] == 1);
    CHECK(map.is_calm() == !changes);
  }
}

TEST_CASE("a counter of one writer takes a name and some forty bytes") {
  CounterMap map;
  constexpr int kCount = 100'000;
  const int64_t before = memory::used_bytes();
  for (int i = 0; i < kCount; ++i) {
    const Stamp stamp = make_stamp(kStampEpochMs + i, 0, 1);
    (void)map.add(name_of(Type::kZSet, i)).add(make_actor(1, 1), stamp, {.part = 1});
    map.pack();
  }
  CHECK((memory::used_bytes() - before) / kCount <= 60);
}

}  // namespace
}  // namespace dyno::counter_map_test
