// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/record/few_stamps.h"

#include <array>
#include <cstring>
#include <optional>
#include <span>

#include "engine/base/short_word.h"

namespace dyno {
namespace {

constexpr uint8_t kStampCountMask = 15;
static_assert(FewStamps::kItemsMax <= kStampCountMask);
constexpr uint8_t kHasWideStamps = 16;
constexpr uint8_t kHasLatest = 32;

constexpr size_t kKeyBytes = StampMap::kHashBits / 8;
constexpr unsigned kHighestShift = StampMap::kHashBits - 8;
constexpr uint64_t kMiddleBits = (uint64_t{1} << kHighestShift) - 256;

constexpr uint64_t kIsAtHead = 1U << StampCode::kBits;
constexpr unsigned kIndexShift = StampCode::kBits + 1;

uint8_t shape_of_items(const ListRecord& list) {
  if (list.ids.size() > FewStamps::kItemsMax || !list.changed.empty()) return 0;
  bool are_pushed = true;
  list.ids.for_each_run(0, list.ids.size(), [&](const ItemId& id, uint32_t) {
    are_pushed &= id == ItemId{id.head, id.index, id.stamp};
  });
  return are_pushed ? static_cast<uint8_t>(list.ids.size()) : 0;
}

uint8_t* write_item_id(uint8_t* at, const StampCode& code, const ItemId& id) {
  const uint64_t place = uint64_t{id.index} << kIndexShift | (id.head ? kIsAtHead : 0);
  return code.write(write_varint(at, place | code.of(id.stamp)), id.stamp);
}

const uint8_t* read_item_id(const uint8_t* at, const StampCode& code, ItemId* id) {
  uint64_t head;
  at = read_varint(at, &head);
  *id = {(head & kIsAtHead) != 0, static_cast<uint32_t>(head >> kIndexShift)};
  return code.read(at, static_cast<uint32_t>(head), &id->stamp);
}

uint8_t* write_items(uint8_t* at, const ItemIds& ids, const StampCode& code) {
  ids.for_each_run(0, ids.size(), [&](ItemId id, uint32_t count) {
    for (; count > 0; --count, id.head ? --id.index : ++id.index) at = write_item_id(at, code, id);
  });
  return at;
}

const uint8_t* read_items(const uint8_t* at, uint8_t shape, const StampCode& code, ItemIds* ids) {
  std::array<ItemId, FewStamps::kItemsMax> room;
  const std::span<ItemId> items = std::span(room).first(shape & kStampCountMask);
  for (ItemId& id : items) at = read_item_id(at, code, &id);
  *ids = ItemIds(items);
  return at;
}

uint8_t* write_key(uint8_t* at, uint64_t key, bool is_wide) {
  std::memcpy(at, &key, kKeyBytes);
  if (is_wide) return at + kKeyBytes;
  at[1] = at[kKeyBytes - 1];
  return at + 2;
}

const uint8_t* read_key(const uint8_t* at, bool is_wide, uint64_t* key) {
  *key = is_wide ? load_short_word<kKeyBytes>(at) : at[0] | uint64_t{at[1]} << kHighestShift;
  return at + (is_wide ? kKeyBytes : 2);
}

uint8_t* write_elements(uint8_t* at, uint8_t shape, const StampCode& code,
                        const ListedStamps& stamps) {
  const bool is_wide = (shape & kHasWideStamps) != 0;
  std::optional<uint64_t> last;
  stamps.for_each([&](uint64_t key, Stamp stamp) {
    if (stamp == code.latest && !last) {
      last = key;
    } else {
      at = code.write_distance(write_key(at, key, is_wide), stamp);
    }
  });
  return last ? write_key(at, *last, is_wide) : at;
}

const uint8_t* read_elements(const uint8_t* at, uint8_t shape, const StampCode& code,
                             ListedStamps* stamps) {
  for (int left = shape & kStampCountMask; left > 0; --left) {
    uint64_t key;
    Stamp stamp = code.latest;
    at = read_key(at, (shape & kHasWideStamps) != 0, &key);
    if (left > 1 || (shape & kHasLatest) == 0) at = code.read_distance(at, &stamp);
    stamps->set(key, stamp);
  }
  return at;
}

}  // namespace

uint8_t FewStamps::shape_of(const KeyRecord& record) {
  if (record.type == Type::kList) return record.list == nullptr ? 0 : shape_of_items(*record.list);
  if (record.stamps.size() > ListedStamps::kFewMax) return 0;
  auto shape = static_cast<uint8_t>(record.stamps.size());
  record.stamps.for_each([&](uint64_t key, Stamp stamp) {
    if ((key & kMiddleBits) != 0) shape |= kHasWideStamps;
    if (stamp == record.latest) shape |= kHasLatest;
  });
  return shape;
}

uint8_t* FewStamps::write(uint8_t* at, uint8_t shape, KeyRecord& record) {
  if (shape == 0) return at;
  const StampCode code{record.latest, record.deadline_stamp};
  if (record.type == Type::kList) {
    at = write_items(at, record.list->ids, code);
    record.list.reset();
    return at;
  }
  at = write_elements(at, shape, code, record.stamps);
  record.stamps.clear();
  return at;
}

const uint8_t* FewStamps::read(const uint8_t* at, uint8_t shape, KeyRecord* record) {
  const StampCode code{record->latest, record->deadline_stamp};
  if (record->type != Type::kList) return read_elements(at, shape, code, &record->stamps);
  return shape == 0 ? at : read_items(at, shape, code, &record->make_list().ids);
}

const uint8_t* FewStamps::skip(const uint8_t* at, uint8_t shape, Type type) {
  for (int left = shape & kStampCountMask; left > 0; --left) {
    if (type == Type::kList) {
      ItemId unused;
      at = read_item_id(at, {}, &unused);
    } else {
      uint64_t unused;
      at = read_key(at, (shape & kHasWideStamps) != 0, &unused);
      if (left > 1 || (shape & kHasLatest) == 0) at = StampCode::skip_distance(at);
    }
  }
  return at;
}

void FewStamps::Copy::elements() {
  const bool is_wide = (shape & kHasWideStamps) != 0;
  const bool had_latest = (shape & kHasLatest) != 0;
  if (latest != before.latest) shape &= ~kHasLatest;
  for (int left = shape & kStampCountMask; left > 0; --left) {
    uint64_t key;
    Stamp stamp = before.latest;
    from = read_key(from, is_wide, &key);
    if (left > 1 || !had_latest) from = before.read_distance(from, &stamp);
    to = write_key(to, key, is_wide);
    if (left > 1 || (shape & kHasLatest) == 0) to = StampCode{latest}.write_distance(to, stamp);
  }
}

void FewStamps::Copy::items_and(const ItemId& pushed) {
  const StampCode code{latest, before.near};
  if (pushed.head) to = write_item_id(to, code, pushed);
  for (int left = shape++; left > 0; --left) {
    ItemId id;
    from = read_item_id(from, before, &id);
    to = write_item_id(to, code, id);
  }
  if (!pushed.head) to = write_item_id(to, code, pushed);
}

}  // namespace dyno
