// SPDX-License-Identifier: Apache-2.0
//
// Brief records: reading one gives what was written into it.
#include <doctest/doctest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "engine/replica/record/brief_record.h"

namespace dyno::brief_record_test {
namespace {

constexpr int64_t kNowMs = kStampEpochMs + 90'000'000'000;

KeyRecord timed_string(Stamp base, Stamp deadline_stamp, int64_t deadline_ms) {
  KeyRecord record;
  record.db = 15;
  record.is_live = true;
  record.base = record.clear = record.type_stamp = base;
  record.deadline_stamp = deadline_stamp;
  record.deadline_ms = deadline_ms;
  record.latest = base > deadline_stamp ? base : deadline_stamp;
  return record;
}

KeyRecord round_trip(KeyRecord& record) {
  REQUIRE(BriefRecord::can_tell(record));
  BriefRecord* brief = BriefRecord::write(record, nullptr);
  KeyRecord read;
  brief->read(&read);
  BriefRecord::release(brief);
  return read;
}

}  // namespace

TEST_CASE("a string has the deadline and the stamps that it was written with") {
  const Stamp base = make_stamp(kNowMs, 3, 1);
  for (Stamp deadline_stamp : {make_stamp(kNowMs, 4, 1), make_stamp(kNowMs + 5, 0, 255),
                               make_stamp(kNowMs - 86'400'000, 0, 2), Stamp{1}}) {
    const int64_t set_ms = stamp_ms(deadline_stamp);
    for (int64_t deadline_ms :
         {int64_t{0}, int64_t{1}, set_ms - 1, set_ms - 1000, set_ms, set_ms + 999, set_ms + 1000,
          set_ms + 100'000'001, INT64_MAX - 1, INT64_MAX, int64_t{-1}}) {
      CAPTURE(deadline_ms);
      KeyRecord record = timed_string(base, deadline_stamp, deadline_ms);
      REQUIRE(BriefRecord::can_tell(record));
      BriefRecord* brief = BriefRecord::write(record, nullptr);
      CHECK(brief->db() == record.db);
      CHECK(brief->latest() == record.latest);
      CHECK_FALSE(brief->has_counters());
      KeyRecord read;
      brief->read(&read);
      BriefRecord::release(brief);
      CHECK(read.type == Type::kString);
      CHECK(read.base == base);
      CHECK(read.clear == base);
      CHECK(read.type_stamp == base);
      CHECK(read.other_stamp == 0);
      CHECK(read.deadline_stamp == deadline_stamp);
      CHECK(read.deadline_ms == deadline_ms);
    }
  }
}

TEST_CASE("a key that is gone has its name, its stamps, and the item of its eviction") {
  const Stamp latest = make_stamp(kNowMs, 3, 1);
  for (bool is_lapsed : {false, true}) {
    for (int evicted : {0, 1, 2}) {
      KeyRecord record;
      record.db = 7;
      record.type = Type::kHash;
      record.awaits_collection = true;
      record.lapsed = is_lapsed;
      record.latest = latest;
      record.type_stamp = record.clear = latest - 512;
      record.deadline_stamp = is_lapsed ? latest - 256 : 0;
      record.deadline_ms = is_lapsed ? kNowMs : -1;
      if (evicted != 0) {
        ListRecord& list = record.make_list();
        (void)(evicted == 1 ? list.dead : list.dying).insert({.stamp = latest});
        list.dead_stamp = list.dying_stamp = latest;
      }
      CHECK_FALSE(BriefRecord::can_tell(record));
      CHECK_FALSE(BriefRecord::can_tell(record, std::string(256, 'x')));
      REQUIRE(BriefRecord::can_tell(record, "name"));
      BriefRecord* brief = BriefRecord::write(record, nullptr, "name");
      CHECK(brief->is_gone());
      CHECK(brief->name() == "name");
      CHECK(brief->db() == 7);
      CHECK(brief->latest() == latest);
      CHECK(brief->tombstone_count() == (evicted != 0 ? 1 : 0));
      KeyRecord read;
      brief->read(&read);
      BriefRecord::release(brief);
      CHECK_FALSE(read.is_live);
      CHECK(read.awaits_collection);
      CHECK(read.lapsed == is_lapsed);
      CHECK(read.type == Type::kHash);
      CHECK(read.type_stamp == record.type_stamp);
      CHECK(read.clear == record.clear);
      CHECK(read.deadline_stamp == record.deadline_stamp);
      CHECK(read.deadline_ms == record.deadline_ms);
      CHECK(read.tombstone_count() == (evicted != 0 ? 1 : 0));
      if (evicted == 1) CHECK(read.list->dead.at(0) == ItemId{.stamp = latest});
      if (evicted == 2) CHECK(read.list->dying.at(0) == ItemId{.stamp = latest});
    }
  }
}

TEST_CASE("a key that was made anew has the items of its evictions, beside those of a list") {
  const Stamp latest = make_stamp(kNowMs, 3, 1);
  const auto older = [&](size_t by) { return make_stamp(kNowMs - 7 * int64_t(by), 0, 2); };
  for (size_t pushed : {0, 1, 20, 2000}) {
    for (size_t dead = 0; dead <= 4; ++dead) {
      for (size_t dying = 0; dying <= 4; ++dying) {
        KeyRecord record = timed_string(latest, older(20), -1);
        record.type = pushed == 0 ? Type::kHash : Type::kList;
        record.awaits_collection = true;
        ListRecord& list = record.make_list();
        for (size_t i = 0; i < pushed; ++i) (void)list.ids.insert({.stamp = latest + (i << 8)});
        for (size_t i = 1; i <= dead; ++i) (void)list.dead.insert({.stamp = older(i)});
        for (size_t i = 1; i <= dying; ++i) (void)list.dying.insert({.stamp = older(10 + i)});
        list.dead_stamp = older(1);
        list.dying_stamp = older(11);
        REQUIRE(BriefRecord::can_tell(record, "name") == (dead < 4 && dying < 4));
        if (dead == 4 || dying == 4) continue;
        BriefRecord* brief = BriefRecord::write(record, nullptr, "name");
        CHECK((brief->awaits_collection() && !brief->is_gone() && brief->name() == "name"));
        CHECK(brief->tombstone_count() == dead + dying);
        KeyRecord read;
        brief->read(&read);
        BriefRecord::release(brief);
        CHECK((read.is_live && read.awaits_collection && read.deadline_stamp == older(20)));
        const ListRecord& got = read.make_list();
        CHECK((got.ids.size() == pushed && got.dead.size() == dead && got.dying.size() == dying));
        if (dead != 0) CHECK((got.dead.at(0).stamp == older(dead) && got.dead_stamp == older(1)));
        if (dying != 0) CHECK(got.dying_stamp == older(11));
      }
    }
  }
}

TEST_CASE("a hash has its few shelved deadlines, beside the item of an eviction") {
  const Stamp latest = make_stamp(kNowMs, 3, 1);
  for (const bool is_evicted : {false, true}) {
    KeyRecord record = timed_string(latest, latest - 512, -1);
    record.type = Type::kHash;
    record.awaits_collection = true;
    record.shelved_deadlines = std::make_unique<ShelvedDeadlines>();
    record.shelved_deadlines->put("views", {latest});
    record.shelved_deadlines->put("", {latest - 256});
    if (is_evicted) {
      (void)record.make_list().dead.insert({.stamp = latest - 768});
      record.list->dead_stamp = latest - 768;
    }
    CHECK(BriefRecord::can_tell(record, "name"));
    (void)record.add_counter(Type::kHash, "views").add(make_actor(1, 1), latest, {.whole = 7});
    REQUIRE(BriefRecord::can_tell(record, "name"));
    BriefRecord* brief = BriefRecord::write(record, nullptr, "name");
    CHECK(brief->tombstone_count() == (is_evicted ? 3 : 2));
    CHECK(brief->has_evictions() == is_evicted);
    CHECK(brief->shelved_bytes() == 25);
    KeyRecord read;
    brief->read(&read);
    BriefRecord::release(brief);
    CHECK((read.is_live && !read.lapsed && read.deadline_stamp == latest - 512));
    CHECK(read.tombstone_count() == (is_evicted ? 3 : 2));
    CHECK(read.shelved_deadlines->find("views") == KeyRecord::FieldDeadline{latest});
    CHECK(read.shelved_deadlines->find("") == KeyRecord::FieldDeadline{latest - 256});
    CHECK(read.counter(Type::kHash, "views")->totals().front().sum.whole == 7);
    read.shelved_deadlines->put("timed", {latest, kNowMs});
    CHECK_FALSE(BriefRecord::can_tell(read, "name"));
  }
}

TEST_CASE("a record that says another time before the first one is not told in brief") {
  const Stamp base = make_stamp(kNowMs, 3, 1);
  CHECK_FALSE(BriefRecord::can_tell(timed_string(base, base + 256, -2)));
}

TEST_CASE("a collection has the stamps of its elements, be they few or not") {
  const Stamp latest = make_stamp(kNowMs, 3, 1);
  for (uint64_t middle_bits : {uint64_t{0}, uint64_t{0xabcdef} << 16}) {
    for (uint64_t count = 1; count < 2 * ListedStamps::kFewMax; ++count) {
      auto key = [&](uint64_t i) { return (255 - i) << 48 | (i == 0 ? middle_bits : 0) | i; };
      auto stamp = [&](uint64_t i) { return latest - (i * i << 2 * i); };
      KeyRecord record = timed_string(latest - 256, latest, -1);
      record.type = Type::kSet;
      record.unlisted = 200;
      for (uint64_t i = 0; i < count; ++i) record.stamps.set(key(i), stamp(i));
      const KeyRecord read = round_trip(record);
      CHECK(read.unlisted == 200);
      REQUIRE(read.stamps.size() == count);
      for (uint64_t i = 0; i < count; ++i) {
        CHECK(read.stamps.find_first({key(i), key(i), key(i)}).second == stamp(i));
      }
    }
  }
}

TEST_CASE("a list has the identities of its items, pushed or inserted") {
  const Stamp first = make_stamp(kNowMs, 3, 1);
  const Stamp latest = make_stamp(kNowMs + 100'000, 0, 2);
  std::vector<ItemId> ids = {{true, UINT32_MAX, latest}, {true, 0, first + 256}, {false, 7, first}};
  for (bool has_inserted : {false, true}) {
    if (has_inserted) ids.push_back({false, 7, first, 1, latest});
    KeyRecord record = timed_string(latest, first, -1);
    record.type = Type::kList;
    for (const ItemId& id : ids) (void)record.make_list().ids.insert(id);
    const KeyRecord read = round_trip(record);
    REQUIRE(read.list->ids.size() == ids.size());
    for (size_t i = 0; i < ids.size(); ++i) CHECK(read.list->ids.at(i) == ids[i]);
  }
}

TEST_CASE("a string's counter lies in the record, those of a hash are owned by it") {
  const Stamp stamp = make_stamp(kNowMs, 0, 1);
  for (Type type : {Type::kString, Type::kHash}) {
    KeyRecord record;
    record.type = type;
    record.is_live = true;
    record.clear = record.type_stamp = record.latest = stamp;
    (void)record.add_counter(type, {}).add(make_actor(1, 1), stamp, {.whole = 7});
    REQUIRE(BriefRecord::can_tell(record));
    BriefRecord* brief = BriefRecord::write(record, nullptr);
    CHECK(record.counters == nullptr);
    CHECK(brief->has_counters());
    KeyRecord read;
    brief->read(&read);
    BriefRecord::release(brief);
    CHECK(read.type == type);
    CHECK(read.latest == stamp);
    REQUIRE(read.counter(type, {}) != nullptr);
    CHECK(read.counter(type, {})->totals().size() == 1);
    CHECK(read.counter(type, {})->totals().front().stamp == stamp);
  }
}

}  // namespace dyno::brief_record_test
