// SPDX-License-Identifier: Apache-2.0
//
// The stamps of elements beside a plain map, with hashes whose short keys collide all the time.
#include "engine/replica/record/element_stamps.h"

#include <doctest/doctest.h>

#include <map>
#include <random>

namespace dyno::element_stamps_test {
namespace {

Stamp stamp_at(uint64_t ms) {
  return make_stamp(kStampEpochMs + 1 + static_cast<int64_t>(ms), ms * 7 % 200, 1 + ms % 3);
}

TEST_CASE("every element keeps its own stamp, whatever bits its hash shares with others") {
  // Bits of the tag, and of each length of key.
  constexpr uint64_t kMasks[] = {0x0001'0000'0200'0201, 0x0003'0000'0600'0603,
                                 0x000f'0000'0200'061f};
  for (uint64_t seed = 0; seed < 90; ++seed) {
    std::mt19937_64 random(seed);
    const uint64_t percent_alone = seed / 3 % 3 == 0 ? 100 : random() % 60;
    KeyRecord record;
    ElementStamps stamps(record);
    std::map<uint64_t, Stamp> model;
    uint64_t ms = 0;
    size_t wrong = 0;
    for (int step = 0; step < 600; ++step) {
      const uint64_t hash = random() & kMasks[seed % 3];
      if (random() % 100 < percent_alone) ++ms;
      const Stamp stamp = random() % 200 == 0 && record.base != 0 ? record.base : stamp_at(ms);
      if (model.contains(hash) && random() % 2 == 0) {
        stamps.erase(hash);
        model.erase(hash);
      } else {
        model.contains(hash) ? stamps.change(hash, stamp) : stamps.add(hash, stamp);
        model[hash] = stamp;
      }
      for (const auto& [each, own] : model) wrong += stamps.get(each) != own;
    }
    CAPTURE(seed);
    CHECK(wrong == 0);
    for (const auto& [each, own] : model) stamps.erase(each);
    CHECK(record.stamps.empty());
  }
}

TEST_CASE("an element that is written by itself takes at most nine bytes") {
  for (uint64_t count : {10, 100, 1000, 200'000}) {
    std::mt19937_64 random(count);
    KeyRecord record;
    for (uint64_t i = 0; i < count; ++i) ElementStamps(record).add(random(), stamp_at(i));
    CAPTURE(count);
    CHECK(record.stamps.pack().memory_bytes() <= 9 * count);
  }
}

TEST_CASE("elements that are all written again together take nothing") {
  KeyRecord record;
  ElementStamps stamps(record);
  for (uint64_t i = 1; i <= 20; ++i) stamps.add(i, stamp_at(i));
  for (uint64_t ms : {100, 200}) {
    for (uint64_t i = 1; i <= 20; ++i) stamps.change(i, stamp_at(ms));
    CHECK(record.stamps.empty());
    CHECK(stamps.get(7) == stamp_at(ms));
  }
}

}  // namespace
}  // namespace dyno::element_stamps_test
