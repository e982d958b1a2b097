// SPDX-License-Identifier: Apache-2.0
#include "engine/types/json/edit.h"

namespace dyno::json {
namespace {

std::string_view bytes_or_none(Packed value) {
  return value ? value.bytes() : std::string_view();
}

// Overwriting keeps a member's place.
Version place_for(const Document& document, std::string_view address, Version version) {
  const Node* node = document.find(address);
  if (node != nullptr) return node->shown ? node->later_place() : version;
  return document.root().find(address) ? 0 : version;
}

bool complete_total(const Document& document, const Edit& edit, Total* total) {
  total->base = document.root().find(edit.address).version();
  total->result = edit.value.number();
  const Node* node = document.find(edit.address);
  const Counter none;
  const Counter& counter = node != nullptr && node->counter != nullptr ? *node->counter : none;
  return counter.complete(edit.amount.number(), total);
}

}  // namespace

Effect effect_of(const Edit& edit) {
  return {.kind = EffectKind::kPart,
          .element = edit.address,
          .value = bytes_or_none(edit.value),
          .position = static_cast<int64_t>(edit.index),
          .count = static_cast<int64_t>(edit.form),
          .before = bytes_or_none(edit.amount)};
}

Edit edit_of(const Effect& effect) {
  return {static_cast<Edit::Form>(effect.count), effect.element, Packed(effect.value),
          static_cast<size_t>(effect.position), Packed(effect.before)};
}

std::optional<std::string> id_before(const Value& array, size_t index, Version birth) {
  return id_between(index > 0 ? array.element_id(index - 1) : std::string(),
                    array.element_id(index), birth);
}

void make_edit(Document& document, const Edit& edit, Version version, uint32_t actor,
               MadeEdit* out) {
  Fact& fact = out->fact;
  fact = {Fact::Form::kWrite, edit.address, version, edit.value};
  fact.total = {.actor = actor, .version = version};
  if (edit.form == Edit::Form::kRemove) {
    fact.form = Fact::Form::kRemoval;
    out->is_kept = document.erase(edit.address, version);
    return;
  }
  if (edit.form == Edit::Form::kInsert) {
    const Value array = document.root().find(edit.address);
    out->address = edit.address;
    append_step(&out->address, {true, id_before(array, edit.index, version).value()});
    fact.address = out->address;
  } else if (edit.form == Edit::Form::kAdd && complete_total(document, edit, &fact.total)) {
    fact.form = Fact::Form::kTotal;
  } else if (edit.form == Edit::Form::kOpen) {
    fact.form = Fact::Form::kOpening;
  } else if (edit.address.empty()) {
    return document.reset(edit.value);
  } else {
    fact.place = place_for(document, edit.address, version);
  }
  document.merge(fact);
}

}  // namespace dyno::json
