// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/key_edits.h"

#include <algorithm>
#include <cstring>

#include "engine/replica/delta/delta_kinds.h"
#include "engine/replica/key_facts.h"
#include "engine/replica/key_merge.h"
#include "engine/types/list/list.h"
#include "engine/types/string/string.h"

namespace dyno {

KeyEdits::KeyEdits(Replica& of, const KeyState& state, size_t string_bytes)
    : replica(of),
      type(state.record().type),
      type_stamp(state.record().type_stamp),
      deadline_stamp(state.record().deadline_stamp),
      deadline_ms(state.record().deadline_ms),
      is_blessed(state.record().is_blessed),
      base(state.record().base),
      latest(state.record().latest),
      size(string_bytes) {}

void KeyEdits::keep_element(KeyState& state, std::string_view name, bool may_exist) {
  const auto [kept, is_first] = names.emplace(name);
  if (!is_first) return;
  elements.emplace_back(*kept);
  KeyFacts told(replica, state, &facts);
  // A member has no value to look up, and SPOP records it while its table is changing.
  if (type == Type::kSet && may_exist) told.member(name);
  told.element(name, may_exist && type != Type::kSet);
}

void KeyEdits::keep_item(KeyState& state, size_t index, std::string_view value) {
  const ItemId id = state->list->ids.at(index);
  if (!items.insert(id).second) return;
  facts.add(state->db, state.name(),
            {.kind = FactKind::kItem, .stamp = state.item_stamp(id), .value = value, .item = id});
}

Delta KeyEdits::reach(int db, std::string_view name) const {
  Delta delta{.db = db, .key = name};
  for (const std::string_view element : elements) {
    delta.facts.push_back({.kind = FactKind::kObserved, .type = type, .element = element});
  }
  for (const ItemId& id : items) {
    delta.facts.push_back({.kind = FactKind::kItem, .item = id});
    delta.facts.push_back({.kind = FactKind::kItemGone, .item = id});
  }
  return delta;
}

// --- Retracting ---------------------------------------------------------------------------------

void KeyMerge::retract_element(Type type, std::string_view element) {
  const ElementHash hash = state_.element_hash(element);
  if (has_parts(type)) {
    retract_part(type, element);
  } else {
    const bool is_live = has_live(type, element);
    if (state_->has_counter(type, element)) {
      state_.drop_counter(type, element);
    } else if (is_live) {
      state_.drop_element(hash, state_.element_stamp(hash));
    }
    if (is_live) remove_live(type, element);
  }
  if (has_timed_elements(type)) {
    if (state_->type == type) state_.set_field_deadline(hash, 0);
    state_.drop_shelved_deadline(type, element);
  }
  state_.unbury(type, element);
}

void KeyMerge::retract_item(const ItemId& id) {
  if (state_->list == nullptr) return;
  state_.unbury_item(id);
  const std::optional<size_t> position = state_->list->ids.find(id);
  if (!position) return;
  List(key()).erase(*position, 1);
  state_.drop_items(*position, 1, 0);
}

void KeyMerge::retract_patches(const KeyEdits& edits) {
  if (!key().is(Type::kString)) return;
  String string(key());
  for (size_t i = edits.patches.size(); i-- > 0;) {
    const KeyEdits::Patch& patch = edits.patches[i];
    std::memcpy(string.edit(0) + patch.offset, patch.bytes.data(), patch.bytes.size());
  }
  if (string.size() > edits.size) {
    String::Buffer buffer;
    string.rewrite(std::string(string.view(&buffer).substr(0, edits.size)));
  }
  state_.put_element(state_.element_hash({}), state_->base, edits.base);
  state_->latest = edits.latest;
  // A flush has come meanwhile.
  if (edits.base < state_.floor()) rise();
}

void KeyMerge::retract(const KeyEdits& edits) {
  for (size_t i = edits.elements.size(); i-- > 0;) retract_element(edits.type, edits.elements[i]);
  for (const ItemId& id : edits.items) retract_item(id);
  if (edits.type == Type::kString) retract_patches(edits);
  if (state_->type == edits.type && edits.type_stamp > state_->other_stamp) {
    state_->type_stamp = edits.type_stamp;
  }
  if (state_->deadline_stamp != edits.deadline_stamp || state_->deadline_ms != edits.deadline_ms) {
    const bool holds = edits.deadline_stamp >= state_.floor();
    state_.set_deadline(holds ? edits.deadline_stamp : 0, holds ? edits.deadline_ms : -1,
                        holds && edits.is_blessed);
  }
  changed_ = true;
}

}  // namespace dyno
