// SPDX-License-Identifier: Apache-2.0
#include "engine/types/json/editor.h"

#include <cstring>

namespace dyno::json {
namespace {

// Up to this size, copying a document costs less than a fact.
constexpr size_t kSplicedBytesMax = 1024;
// A larger object is created in one fact.
constexpr size_t kOpenedMembersMax = 1024;

// Adds a copy of the container, in which `value` is at the address. It may be a new member.
void pack_with(Packed container, std::string_view address, Packed value, Builder* out) {
  if (address.empty()) return out->add(value);
  const Step step = take_step(&address);
  const size_t wanted = step.is_element ? original_index(kRootVersion, step.key).value() : SIZE_MAX;
  const size_t opened = out->open(container.kind());
  size_t count = 0;
  bool is_found = false;
  std::string_view name;
  for (Packed::Items items(container); items.left() > 0; ++count) {
    const Packed item = items.next(&name);
    if (!step.is_element) out->add_name(name);
    if (step.is_element ? count == wanted : name == step.key) {
      is_found = true;
      pack_with(item, address, value, out);
    } else {
      out->add(item);
    }
  }
  if (!is_found) {
    out->add_name(step.key);
    out->add(value);
  }
  out->close(opened, is_found ? count : count + 1);
}

}  // namespace

Editor::Editor(Key& key)
    : key_(key), is_shared_(key.records() && key.context().effects->ring_rack() != 0) {}

void Editor::set(std::string_view address, Packed value) {
  is_changed_ = true;
  if (address.empty()) {
    store_root(key_, value);
    is_root_unrecorded_ = true;
  } else if (!splice(address, value)) {
    make({Edit::Form::kSet, address, value});
  }
}

void Editor::create(std::string* address, Packed value) {
  const Document* document = is_shared_ ? document_in(key_.entry()) : nullptr;
  const Node* node = document != nullptr ? document->find(*address) : nullptr;
  // Facts that wait below the address must not begin to show.
  if (!is_shared_ || value.kind() != Kind::kObject || value.size() > kOpenedMembersMax ||
      (node != nullptr && node->edits != nullptr)) {
    return set(*address, value);
  }
  make({Edit::Form::kOpen, *address});
  const size_t size = address->size();
  std::string_view name;
  for (Packed::Items items(value); items.left() > 0; address->resize(size)) {
    const Packed member = items.next(&name);
    append_step(address, {false, name});
    create(address, member);
  }
}

void Editor::empty(std::span<const std::string> addresses) {
  if (!is_shared_) return key_.erase();
  for (const std::string& address : addresses) remove(address);
  key_.record(effect_of({Edit::Form::kEmpty}));
  key_.erase_empty();
}

void Editor::remove(std::string_view address) {
  make({Edit::Form::kRemove, address});
}

void Editor::insert(std::string_view address, size_t index, Packed value) {
  if (!id_before(find(address), index, kRootVersion)) {
    Builder array;
    find(address).pack(&array);
    set(address, array.packed());
  }
  make({Edit::Form::kInsert, address, value, index});
}

void Editor::add(std::string_view address, const Number& amount, const Number& result) {
  if (!is_shared_) return set(address, Scalar(result).packed());
  make({Edit::Form::kAdd, address, Scalar(result).packed(), 0, Scalar(amount).packed()});
}

void Editor::finish(std::string_view event) {
  if (!is_changed_) return;
  const Document* document = document_in(key_.entry());
  if (document != nullptr && !is_shared_ &&
      document->memory_bytes() > 2 * document->base().bytes().size()) {
    Builder whole;
    document->root().pack(&whole);
    set({}, whole.packed());
  }
  record_root();
  key_.changed(KeyEvent{event, kModuleEvent});
}

bool Editor::splice(std::string_view address, Packed value) {
  Entry* entry = key_.entry();
  if (is_shared_ || document_in(entry) != nullptr || document_bytes(entry) > kSplicedBytesMax) {
    return false;
  }
  is_root_unrecorded_ = true;
  const std::string_view bytes = value.bytes();
  const Value old = find(address);
  if (old && old.packed().bytes().size() == bytes.size()) {
    std::memcpy(const_cast<char*>(old.packed().bytes().data()), bytes.data(), bytes.size());
    return true;
  }
  Builder whole;
  pack_with(base_in(entry), address, value, &whole);
  store_root(key_, whole.packed());
  return true;
}

void Editor::make(const Edit& edit) {
  is_changed_ = true;
  record_root();
  Document& document = make_editable(key_);
  const uint64_t change_count = document.change_count();
  if (key_.records()) key_.record(effect_of(edit));
  // Without timestamps for this key, nobody has made it.
  if (document.change_count() != change_count) return;
  MadeEdit made;
  make_edit(document, edit, document.latest() + 1, 0, &made);
}

void Editor::record_root() {
  if (std::exchange(is_root_unrecorded_, false) && key_.records()) key_.record(effect_of(Edit()));
}

}  // namespace dyno::json
