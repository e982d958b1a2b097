// SPDX-License-Identifier: Apache-2.0
//
// Inline records: reading one gives the record that it was made of, and others are declined.
#include "engine/replica/record/inline_record.h"

#include <doctest/doctest.h>

#include <tuple>

namespace dyno::inline_record_test {
namespace {

constexpr int64_t kNowMs = kStampEpochMs + 90'000'000'000;
constexpr Stamp kMade = make_stamp(kNowMs, 16383, 255);

// As one command leaves it, without a deadline.
KeyRecord made(Type type, bool head = false) {
  KeyRecord record;
  record.type = type;
  record.is_live = true;
  record.type_stamp = record.latest = kMade;
  (type == Type::kString ? record.clear : record.deadline_stamp) = kMade;
  if (type == Type::kList) {
    (void)record.make_list().ids.insert({head, 0, kMade}, 3);
  } else {
    record.base = kMade;
    record.unlisted = type == Type::kString ? 0 : 255;
  }
  return record;
}

void check_round_trip(const KeyRecord& record) {
  const InlineRecord row = InlineRecord::of(record);
  REQUIRE(row.word != 0);
  CHECK(row.is_timed() == (record.deadline_ms >= 0));
  CHECK(row.has_notes() == (record.type != Type::kString || record.latest != kMade));
  KeyRecord read;
  row.read(&read);
  auto numbers = [](const KeyRecord& of) {
    return std::tuple(of.type, of.latest, of.type_stamp, of.base, of.clear, of.deadline_stamp,
                      of.unlisted, of.list == nullptr ? 0 : of.list->ids.size());
  };
  REQUIRE(numbers(read) == numbers(record));
  if (record.list != nullptr) CHECK(read.list->ids.at(0) == record.list->ids.at(0));
}

TEST_CASE("a key that one command made is told, whenever its deadline was changed") {
  for (Type type : {Type::kString, Type::kList, Type::kSet, Type::kZSet, Type::kHash}) {
    check_round_trip(made(type));
    for (Stamp later :
         {make_stamp(kNowMs + 1, 0, 1), make_stamp(kNowMs + 400'000'000'000, 9, 255)}) {
      for (int64_t deadline_ms : {int64_t{-1}, kNowMs * 3}) {
        KeyRecord record = made(type, /*head=*/true);
        record.latest = record.deadline_stamp = later;
        record.deadline_ms = deadline_ms;
        check_round_trip(record);
      }
    }
  }
}

TEST_CASE("so is one whose whole value one command has written again") {
  for (Type type : {Type::kString, Type::kSet, Type::kZSet, Type::kHash}) {
    for (int64_t deadline_ms : {int64_t{-1}, kNowMs * 3}) {
      KeyRecord record = made(type);
      record.latest = record.type_stamp = record.base = make_stamp(kNowMs + 1, 0, 1);
      record.deadline_ms = deadline_ms;
      if (deadline_ms >= 0) record.deadline_stamp = kMade;
      check_round_trip(record);
    }
  }
}

TEST_CASE("a record that has more to tell is declined") {
  auto is_declined = [](Type type, auto change) {
    KeyRecord record = made(type);
    change(record);
    return InlineRecord::of(record).word == 0;
  };
  CHECK(is_declined(Type::kSet, [](KeyRecord& of) { of.stamps.set(1, kMade - 1); }));
  CHECK(is_declined(Type::kSet, [](KeyRecord& of) { of.keeps_digest = true; }));
  CHECK(is_declined(Type::kSet, [](KeyRecord& of) { of.awaits_collection = true; }));
  CHECK(is_declined(Type::kHash, [](KeyRecord& of) { of.clear = kMade - 1; }));
  CHECK(is_declined(Type::kHash, [](KeyRecord& of) { of.deadline_stamp = 0; }));
  for (size_t position : {0, 1}) {
    CHECK(is_declined(Type::kList, [=](KeyRecord& of) { of.list->ids.erase(position, 1); }));
  }
}

}  // namespace
}  // namespace dyno::inline_record_test
