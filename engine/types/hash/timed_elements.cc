// SPDX-License-Identifier: Apache-2.0
#include "engine/types/hash/timed_elements.h"

namespace dyno {

std::optional<int64_t> TimedElements::deadline(std::string_view element, int64_t now_ms) const {
  if (!key_.exists()) return std::nullopt;
  if (is_set()) return SetMembers(key_.entry(), now_ms).deadline(element);
  const FieldPlace place = HashFields(key_.entry()).find(element, now_ms);
  return place ? std::optional(place.deadline_ms) : std::nullopt;
}

std::vector<std::pair<std::string, int64_t>> TimedElements::deadlines() const {
  std::vector<std::pair<std::string, int64_t>> all;
  if (is_set()) {
    const SetMembers members(key_.entry());
    for (uint32_t i = 0; members.is_timed() && i < members.large().deadlines.size(); ++i) {
      const auto& timed = members.large().deadlines.at(i);
      all.emplace_back(timed.node->member(), timed.deadline_ms);
    }
  } else if (key_.exists()) {
    HashFields(key_.entry()).for_each(HashFields::kBeforeAll, [&](const FieldView& view) {
      packed::Item::Buffer buffer;
      if (view.deadline_ms != kNoDeadline)
        all.emplace_back(view.field.view(&buffer), view.deadline_ms);
      return true;
    });
  }
  return all;
}

}  // namespace dyno
