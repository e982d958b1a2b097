// SPDX-License-Identifier: Apache-2.0
//
// A compact encoding for the stamps of a collection that has few of them, as part of its brief
// record (brief_record.h).
//
//   shape    := count:4 is_wide:1 has_latest:1            low bits first; 0: nothing is encoded
//   elements := (key distance){count}                     see stamp_code.h; if has_latest, the last
//                                                         has the key's stamp, and no distance
//   key      := the lowest and the highest of its seven bytes | all seven, if is_wide
//   items    := (head:varint [distance]){count}           in the order of the list
//   head     := code of the stamp:2 is_at_head:1 index    near is the stamp of the key's deadline,
//                                                         which is that of the first push as a rule
#pragma once

#include <cstddef>
#include <cstdint>

#include "engine/replica/delta/delta_kinds.h"
#include "engine/replica/record/key_record.h"
#include "engine/replica/record/stamp_code.h"

namespace dyno {

struct FewStamps {
  // Each write to a list reads all of them. For more, a chunk takes less than nine bytes each.
  static constexpr size_t kItemsMax = ItemIds::kFewMax;
  static_assert(ListedStamps::kFewMax <= kItemsMax);
  static constexpr size_t kBytesMax = kItemsMax * (2 * kVarintBytesMax + 1);

  // 0 if the encoding cannot hold the stamps of the elements or the identities of the items, or if
  // there are none. REQUIRES: a collection without tombstones.
  [[nodiscard]] static uint8_t shape_of(const KeyRecord& record);
  // Takes them out of the record. REQUIRES: room for kBytesMax bytes. Returns the end.
  [[nodiscard]] static uint8_t* write(uint8_t* at, uint8_t shape, KeyRecord& record);
  // REQUIRES: the record has its type and the stamps of the key as a whole. Returns the end.
  [[nodiscard]] static const uint8_t* read(const uint8_t* at, uint8_t shape, KeyRecord* record);
  // Returns the end.
  [[nodiscard]] static const uint8_t* skip(const uint8_t* at, uint8_t shape, Type type);

  // Copies the encoding for a key whose latest stamp rises.
  struct Copy {
    const uint8_t* from;  // These three are advanced, or updated.
    uint8_t* to;
    uint8_t shape;
    StampCode before;  // The key's latest stamp, and that of its deadline.
    Stamp latest;

    void elements();
    // With a further item at its end of the list. REQUIRES: fewer than kItemsMax.
    void items_and(const ItemId& pushed);
  };
};

}  // namespace dyno
