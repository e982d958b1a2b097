// SPDX-License-Identifier: Apache-2.0
//
// A view of a value in a document, with all its edits: what paths search and replies show. It is
// valid until the document changes.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "engine/json/builder.h"
#include "engine/types/json/node.h"

namespace dyno::json {

class Value {
 public:
  Value() = default;  // None.
  // Without edits. Only the IDs of its elements depend on the version.
  explicit Value(Packed packed, Version version = kRootVersion)
      : packed_(packed), version_(version) {}
  explicit Value(const Node& node);

  explicit operator bool() const { return static_cast<bool>(packed_); }

  [[nodiscard]] Kind kind() const { return packed_.kind(); }
  [[nodiscard]] bool is_container() const { return packed_.is_container(); }
  // A container whose items are not just those of packed().
  [[nodiscard]] bool is_edited() const { return edits_ != nullptr; }
  // What for_each() looks at besides the items.
  [[nodiscard]] size_t edit_count() const {
    return is_edited() ? edits_->members.size() + edits_->elements.size() : 0;
  }
  [[nodiscard]] Packed packed() const { return packed_; }
  [[nodiscard]] Version version() const { return version_; }

  // Each of these requires its kind. Lookups give none if there is no such item.
  [[nodiscard]] bool boolean() const { return packed_.boolean(); }
  [[nodiscard]] Number number() const { return packed_.number(); }
  [[nodiscard]] std::string_view text() const { return packed_.text(); }
  [[nodiscard]] size_t size() const { return is_edited() ? edits_->size : packed_.size(); }
  [[nodiscard]] Value member(std::string_view name) const;
  [[nodiscard]] Value element(size_t index) const;
  // Empty beyond the last element.
  [[nodiscard]] std::string element_id(size_t index) const;

  // The value at an address below this one, or none. Any value may be asked, and none too.
  [[nodiscard]] Value find(std::string_view address) const;

  // Calls visit(name, item) for a container's items in order, until it returns false. Elements have
  // empty names. Returns whether it reached the end.
  template <class Visit>
  bool for_each(Visit&& visit) const;

  // Adds the value as it is now.
  void pack(Builder* out) const;

 private:
  using Child = Edits::Children::value_type;
  // An added element, or else the index of an original one.
  struct Position {
    const Child* added;
    size_t original;
  };
  [[nodiscard]] Position locate(size_t index) const;
  [[nodiscard]] Value child(Step step) const;
  [[nodiscard]] std::vector<const Child*> later_members() const;

  Packed packed_;
  const Edits* edits_ = nullptr;
  Version version_ = 0;
};

// Numbers are equal by value, or with `forms_matter` only if both are integers or both are not. The
// order of members does not matter. Subtracts its steps from `work` (path_search.h).
[[nodiscard]] bool are_equal(const Value& a, const Value& b, bool forms_matter, int64_t* work);

template <class Visit>
bool Value::for_each(Visit&& visit) const {
  Packed::Items items(packed_);
  const bool is_object = kind() == Kind::kObject;
  if (is_edited() && !is_object) {
    const size_t originals = items.left();
    for (const auto& [id, node] : edits_->elements) {
      if (!node.is_original && !node.shown) continue;
      while (originals - items.left() < node.position) {
        if (!visit(std::string_view(), Value(items.next(), version_))) return false;
      }
      if (node.is_original) items.next();
      if (node.shown && !visit(std::string_view(), Value(node))) return false;
    }
  }
  const bool has_edited_members = is_edited() && is_object;
  for (std::string_view name; items.left() > 0;) {
    Value item(items.next(&name), version_);
    if (const Node* node = has_edited_members ? edits_->find({false, name}) : nullptr) {
      if (!node->shown || node->later_place() != 0) continue;
      item = Value(*node);
    }
    if (!visit(name, item)) return false;
  }
  if (!has_edited_members) return true;
  for (const Child* later : later_members()) {
    if (!visit(std::string_view(later->first), Value(later->second))) return false;
  }
  return true;
}

}  // namespace dyno::json
