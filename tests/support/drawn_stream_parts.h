// SPDX-License-Identifier: Apache-2.0
//
// Valid names and values of a stream's parts, few enough to meet, for tests that draw facts. Stamps
// in them are those of three racks in the first milliseconds.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/types/stream/rack_position.h"
#include "engine/types/stream/stream_part.h"

namespace dyno {

inline const std::vector<std::string>& stream_part_names() {
  using Kind = StreamPart::Kind;
  static const std::vector<std::string> kNames = {
      StreamPart{}.name(),
      StreamPart{.kind = Kind::kEntry, .id = {1, 0}}.name(),
      StreamPart{.kind = Kind::kEntry, .id = {2, 0}}.name(),
      StreamPart{.kind = Kind::kEntry, .id = StreamId::max()}.name(),
      StreamPart{.kind = Kind::kPosition, .group = "g", .rack = 1}.name(),
      StreamPart{.kind = Kind::kPosition, .group = "g", .rack = 2}.name(),
      StreamPart{Kind::kConsumer, "g", "a"}.name(),
      StreamPart{Kind::kPending, "g", {}, {1, 0}}.name(),
      StreamPart{Kind::kPending, "g", {}, {2, 0}}.name(),
  };
  return kNames;
}

// The low ten bits of `choice` decide.
inline std::string stream_part_value(std::string_view name, uint32_t choice) {
  const uint32_t small = choice & 3;
  switch (StreamPart::read(name)->kind) {
    case StreamPart::Kind::kHead:
      return part_value(StreamHead{{small, 0}, choice >> 2 & 3, {choice >> 4 & 1, 0}});
    case StreamPart::Kind::kEntry:
      return PartBytes().bytes("f").bytes(std::to_string(small)).take();
    case StreamPart::Kind::kConsumer:
      return PartBytes().signed_number(small).signed_number(-1).take();
    case StreamPart::Kind::kPending:
      return PartBytes().signed_number(5).number(small).rest((choice & 4) != 0 ? "a" : "b").take();
    case StreamPart::Kind::kProducers:
      return part_value(ProducerHead{.added = small});
    case StreamPart::Kind::kMessage:
      return part_value(StreamId{small, 0});
    case StreamPart::Kind::kPosition:
      break;
  }
  RackPosition position{.epoch = (choice >> 2 & 3) == 0 ? 2U : 1U, .entries_read = small};
  for (const uint32_t bits : {choice >> 4 & 7, choice >> 7 & 7}) {
    RackPosition::Pass pass{{position.passes.empty() ? small : 1, 0}, {}};
    for (uint8_t rack = 1; rack <= 3; ++rack) {
      if ((bits >> (rack - 1) & 1) != 0) pass.entries.add_from(make_stamp(0, 0, rack));
    }
    position.add(pass);
  }
  return position.value();
}

}  // namespace dyno
