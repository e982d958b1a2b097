// SPDX-License-Identifier: Apache-2.0
#include "engine/types/stream/group_record.h"

#include <algorithm>
#include <utility>

namespace dyno {

const RackPosition* GroupRecord::of(uint8_t rack) const {
  const auto found = racks_.find(rack);
  return found == racks_.end() ? nullptr : &found->second.position;
}

Stamp GroupRecord::latest() const {
  Stamp latest = 0;
  for (const auto& [_, each] : racks_) latest = std::max(latest, each.stamp);
  return latest;
}

bool GroupRecord::is_late(StreamId id, Stamp stamp) const {
  const auto covers = [&](const RackPosition::Pass& pass) { return pass.covers(id, stamp); };
  return id <= position_.last_id && std::ranges::none_of(racks_, [&](const auto& each) {
           const RackPosition& position = each.second.position;
           return position.epoch == epoch_ && std::ranges::any_of(position.passes, covers);
         });
}

void GroupRecord::put(uint8_t rack, Stamped stamped) {
  stamped.position.epoch = std::min(stamped.position.epoch, stamped.stamp);
  racks_.insert_or_assign(rack, std::move(stamped));
  sum_up();
}

void GroupRecord::erase(uint8_t rack) {
  racks_.erase(rack);
  sum_up();
}

void GroupRecord::sum_up() {
  epoch_ = 0;
  for (const auto& [_, each] : racks_) epoch_ = std::max(epoch_, each.position.epoch);
  position_ = {};
  Stamp latest = 0;
  for (const auto& [_, each] : racks_) {
    if (each.position.epoch != epoch_) continue;
    position_.last_id = std::max(position_.last_id, each.position.passes.front().through);
    if (each.stamp > latest) position_.entries_read = each.position.entries_read;
    latest = std::max(latest, each.stamp);
  }
}

}  // namespace dyno
