// SPDX-License-Identifier: Apache-2.0
//
// What one rack has delivered to a consumer group: the value of a stream's part "position"
// (types/stream/stream_part.h).
//
// An ID alone cannot say that. An entry of another rack may arrive when the group has passed its
// ID, and must still be delivered. So each *pass* says: of the entries that this rack had then, all
// up to this ID are delivered. As a rule there is one pass. A second, lower one is there while the
// rack delivers late entries.
//
//   position := epoch:varint entries_read:svarint pass+       by descending IDs
//   pass     := through:id count:varint run{count}            by ascending places (stamp_set.h)
//   run      := gap:varint length:varint                      gap: from the end of the run before,
//                                                             or from 0; length: last minus first
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/types/stream/stamp_set.h"
#include "engine/types/stream/stream_id.h"

namespace dyno {

struct RackPosition {
  struct Pass {
    StreamId through;
    StampSet entries;

    [[nodiscard]] bool covers(StreamId id, Stamp stamp) const {
      return id <= through && entries.contains(stamp);
    }
    friend bool operator==(const Pass&, const Pass&) = default;
  };

  // Nothing if the value is malformed. Safe on any bytes.
  [[nodiscard]] static std::optional<RackPosition> read(std::string_view value);
  [[nodiscard]] std::string value() const;

  // Adds a pass in place of those that it reaches.
  void add(Pass pass);
  // Whether each pass of the other says nothing that one of these does not.
  [[nodiscard]] bool covers(const RackPosition& other) const;

  // The stamp of the XGROUP CREATE or SETID that it goes on from. Only positions with the latest
  // count.
  Stamp epoch = 0;
  int64_t entries_read = 0;
  memory::Vector<Pass> passes;
};

// Whether a fact may have this name of a stream's part, and this value for it.
[[nodiscard]] bool is_stream_part_name(std::string_view name);
[[nodiscard]] bool is_stream_part(std::string_view name, std::string_view value);

}  // namespace dyno
