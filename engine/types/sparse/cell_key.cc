// SPDX-License-Identifier: Apache-2.0
#include "engine/types/sparse/cell_key.h"

#include "engine/execution/before_change.h"
#include "engine/types/data_type.h"

namespace dyno::sparse {
namespace {

void record(Key& key, EffectKind kind, uint64_t index, std::string_view value = {}) {
  key.record(kind, {}, value, static_cast<int64_t>(index));
}

}  // namespace

const Cells& cells_of(const Key& key) {
  if (key.exists()) [[likely]]
    return cells_in(key.entry());
  static const Cells kNone;
  return kNone;
}

Entry* make_entry(Type type, int db, std::string_view name, std::unique_ptr<Cells> cells) {
  Entry* entry = Entry::make(type, Encoding::kLarge, db, name, false, sizeof(void*));
  entry->set_large(cells.release());
  return entry;
}

bool CellWriter::create(Key& key, Type type) {
  if (!may_create(key.context(), type)) return false;
  key.put(make_entry(type, key.db(), key.name(), std::make_unique<Cells>()));
  // A replica may have the header of an earlier array whose cells have all gone.
  CellWriter(key).erase_header();
  return true;
}

void CellWriter::will_change(uint64_t index) {
  if (BeforeChange* before = BeforeChange::of(key_)) [[unlikely]]
    before->will_change_element(key_, WordBytes(index).view());
}

bool CellWriter::set(uint64_t index, std::string_view text) {
  will_change(index);
  const bool is_new = cells_.set(index, text);
  record(key_, EffectKind::kPart, index, text);
  return is_new;
}

bool CellWriter::erase(uint64_t index) {
  if (key_.records()) {
    if (!cells_.at(index).exists()) return false;
    will_change(index);
    record(key_, EffectKind::kPartErase, index);
  }
  return cells_.erase(index);
}

void CellWriter::set_header(uint64_t header) {
  will_change(kHeaderIndex);
  cells_.set_header(header);
  record(key_, EffectKind::kPart, kHeaderIndex, WordBytes(header).view());
}

void CellWriter::erase_header() {
  will_change(kHeaderIndex);
  record(key_, EffectKind::kPartErase, kHeaderIndex);
}

void CellWriter::erase_empty_key() {
  erase_header();
  key_.erase_empty();
}

void destroy_cells(Entry* entry) {
  delete &cells_in(entry);
}

bool destroy_some_cells(Entry* entry, size_t budget) {
  if (!cells_in(entry).destroy_some(budget)) return false;
  destroy_cells(entry);
  return true;
}

Entry* copy_cells(const Entry* entry, int db, std::string_view name) {
  Entry* copy = make_entry(entry->type(), db, name, std::make_unique<Cells>(cells_in(entry)));
  if (!entry->has_deadline()) return copy;
  copy = Entry::with_deadline(copy, true, sizeof(void*));
  copy->set_deadline(entry->deadline());
  return copy;
}

void record_cells(const Kind& kind, Key& key) {
  const Cells& cells = cells_in(key.entry());
  if (cells.header() != 0 || kind.may_be_empty) {
    record(key, EffectKind::kPart, kHeaderIndex, WordBytes(cells.header()).view());
  }
  cells.scan({}, [&key](uint64_t index, Cell cell) {
    Cell::Buffer buffer;
    record(key, EffectKind::kPart, index, cell.view(&buffer));
    return true;
  });
  if (key.deadline() >= 0) key.record(EffectKind::kDeadline, {}, {}, key.deadline());
}

}  // namespace dyno::sparse
