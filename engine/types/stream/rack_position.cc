// SPDX-License-Identifier: Apache-2.0
#include "engine/types/stream/rack_position.h"

#include <algorithm>
#include <utility>

#include "engine/types/stream/stream_part.h"

namespace dyno {

std::optional<RackPosition> RackPosition::read(std::string_view value) {
  PartParser in(value);
  RackPosition position{in.number(), in.optional_number(), {}};
  do {
    Pass pass{in.id(), {}};
    if (!position.passes.empty() && pass.through >= position.passes.back().through) in.fail();
    StampSet::Place end = 0;
    for (uint64_t left = in.number(value.size()); left > 0; --left) {
      const StampSet::Place first = end + in.number(UINT64_MAX - end);
      end = first + in.number(UINT64_MAX - first);
      pass.entries.add(first, end);
    }
    position.passes.push_back(std::move(pass));
  } while (in.has_more());
  return in.is_done() ? std::optional(std::move(position)) : std::nullopt;
}

std::string RackPosition::value() const {
  PartBytes out;
  out.number(epoch).signed_number(entries_read);
  for (const Pass& pass : passes) {
    out.id(pass.through).number(pass.entries.runs().size());
    StampSet::Place end = 0;
    for (const auto& [first, last] : pass.entries.runs()) {
      out.number(first - std::exchange(end, last)).number(last - first);
    }
  }
  return out.take();
}

void RackPosition::add(Pass pass) {
  while (!passes.empty() && passes.back().through <= pass.through) passes.pop_back();
  passes.push_back(std::move(pass));
}

bool RackPosition::covers(const RackPosition& other) const {
  return std::ranges::all_of(other.passes, [this](const Pass& lesser) {
    return std::ranges::any_of(passes, [&](const Pass& pass) {
      return pass.through >= lesser.through && pass.entries.covers(lesser.entries);
    });
  });
}

bool is_stream_part_name(std::string_view name) {
  const std::optional<StreamPart> part = StreamPart::read(name);
  return part && (part->kind != StreamPart::Kind::kPosition || part->rack != 0);
}

bool is_stream_part(std::string_view name, std::string_view value) {
  if (!is_stream_part_name(name)) return false;
  switch (static_cast<StreamPart::Kind>(name.front())) {
    case StreamPart::Kind::kHead:
      return read_stream_head(value).has_value();
    case StreamPart::Kind::kEntry:
      return read_entry_fields(value, nullptr);
    case StreamPart::Kind::kPosition:
      return RackPosition::read(value).has_value();
    case StreamPart::Kind::kConsumer:
      return read_consumer_times(value).has_value();
    case StreamPart::Kind::kPending:
      return read_pending_value(value).has_value();
    case StreamPart::Kind::kProducers:
      return read_producer_head(value).has_value();
    case StreamPart::Kind::kMessage:
      return read_message_id(value).has_value();
  }
  return false;
}

}  // namespace dyno
