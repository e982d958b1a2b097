// SPDX-License-Identifier: Apache-2.0
#include "engine/keyspace/blessed_keys.h"

namespace dyno {

void BlessedKeys::add(SlotIndex slot, int db, std::string_view name) {
  std::call_once(made_, [this] {
    slots_ = std::make_unique<std::unique_ptr<Names>[]>(kSlotCount);
    has_had_any_ = true;
  });
  if (slots_[slot] == nullptr) slots_[slot] = std::make_unique<Names>();
  if (slots_[slot]->emplace(db, name).second) ++count_;
}

void BlessedKeys::erase(SlotIndex slot, int db, std::string_view name) {
  if (!has_any_in(slot)) return;
  Names& names = *slots_[slot];
  const auto found = names.find(View(db, name));
  if (found == names.end()) return;
  names.erase(found);
  --count_;
  if (names.empty()) slots_[slot].reset();
}

void BlessedKeys::clear(SlotIndex slot) {
  if (!has_any_in(slot)) return;
  count_ -= std::ssize(*slots_[slot]);
  slots_[slot].reset();
}

}  // namespace dyno
