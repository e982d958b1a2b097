// SPDX-License-Identifier: Apache-2.0
#include "engine/types/json/value.h"

#include <algorithm>

namespace dyno::json {

Value::Value(const Node& node) : packed_(node.shown), version_(node.version) {
  if (!packed_) return;
  if (packed_.is_container()) {
    edits_ = node.edits.get();
  } else if (node.counter != nullptr && node.counter->value()) {
    packed_ = node.counter->value();
  }
}

Value Value::member(std::string_view name) const {
  const Node* node = is_edited() ? edits_->find({false, name}) : nullptr;
  return node != nullptr ? Value(*node) : Value(packed_.member(name), version_);
}

Value::Position Value::locate(size_t index) const {
  if (!is_edited()) return {nullptr, index};
  const auto& added = edits_->added;
  const auto& removed = edits_->removed;
  const auto index_of = [&](size_t number) {
    const uint32_t before = added[number]->second.position;
    return number + before -
           removed.count_while([&](uint32_t gone, size_t) { return gone < before; });
  };
  const size_t next =
      added.count_while([&](const Child*, size_t at) { return index_of(at) < index; });
  if (next != added.size() && index_of(next) == index) return {added[next], 0};
  // It is the original element with `kept` others before it that were not removed.
  const size_t kept = index - next;
  return {nullptr,
          kept + removed.count_while([&](uint32_t gone, size_t at) { return gone - at <= kept; })};
}

Value Value::element(size_t index) const {
  if (index >= size()) return {};
  const Position position = locate(index);
  if (position.added != nullptr) return Value(position.added->second);
  if (is_edited()) return child({true, original_id(version_, position.original)});
  return Value(packed_.element(index), version_);
}

std::string Value::element_id(size_t index) const {
  if (index >= size()) return {};
  const Position position = locate(index);
  if (position.added != nullptr) return std::string(std::string_view(position.added->first));
  return original_id(version_, position.original);
}

Value Value::child(Step step) const {
  if (kind() != (step.is_element ? Kind::kArray : Kind::kObject)) return {};
  if (!step.is_element) return member(step.key);
  if (const Node* node = is_edited() ? edits_->find(step) : nullptr) return Value(*node);
  const std::optional<size_t> index = original_index(version_, step.key);
  return index ? Value(packed_.element(*index), version_) : Value();
}

Value Value::find(std::string_view address) const {
  Value value = *this;
  while (value && !address.empty()) value = value.child(take_step(&address));
  return value;
}

std::vector<const Value::Child*> Value::later_members() const {
  std::vector<const Child*> later;
  for (const Child& one : edits_->members) {
    if (one.second.shown && one.second.later_place() != 0) later.push_back(&one);
  }
  std::stable_sort(later.begin(), later.end(), [](const Child* a, const Child* b) {
    return a->second.later_place() < b->second.later_place();
  });
  return later;
}

void Value::pack(Builder* out) const {
  if (!is_edited()) return out->add(packed_);
  const size_t opened = out->open(kind());
  for_each([&](std::string_view name, const Value& item) {
    if (kind() == Kind::kObject) out->add_name(name);
    item.pack(out);
    return true;
  });
  out->close(opened, size());
}

bool are_equal(const Value& a, const Value& b, bool forms_matter, int64_t* work) {
  *work -= 1 + static_cast<int64_t>(a.edit_count());
  if (a.kind() != b.kind()) return false;
  switch (a.kind()) {
    case Kind::kNull:
      return true;
    case Kind::kBoolean:
      return a.boolean() == b.boolean();
    case Kind::kNumber:
      if (forms_matter && a.number().is_integer() != b.number().is_integer()) return false;
      return std::is_eq(compare(a.number(), b.number()));
    case Kind::kString:
      *work -= static_cast<int64_t>(std::min(a.text().size(), b.text().size()) / 16);
      return a.text() == b.text();
    case Kind::kArray:
    case Kind::kObject:
      break;
  }
  size_t index = 0;
  return a.size() == b.size() && a.for_each([&](std::string_view name, const Value& item) {
    const Value other = a.kind() == Kind::kObject ? b.member(name) : b.element(index++);
    return other && are_equal(item, other, forms_matter, work);
  });
}

}  // namespace dyno::json
