// SPDX-License-Identifier: Apache-2.0
#include "engine/types/sparse/cell_parts.h"

#include <algorithm>
#include <vector>

#include "engine/types/byte_reader.h"

namespace dyno::sparse {
namespace {

class CellRecord final : public PartRecord {
 public:
  [[nodiscard]] bool empty() const override { return stamps_.size() == 0 && header_stamp_ == 0; }
  [[nodiscard]] Births births() const override {
    Births all;
    scan(0, [&all](uint64_t, Stamp stamp) {
      all.add(stamp);
      return true;
    });
    return all;
  }

  // Whether the key exists.
  [[nodiscard]] bool shows() const { return may_be_empty ? !empty() : stamps_.size() != 0; }
  // 0 if there is no such part.
  [[nodiscard]] Stamp stamp_of(uint64_t index) const {
    return index == kHeaderIndex ? header_stamp_ : stamps_.find(index);
  }
  // Calls visit(index, stamp) from that index on, the header last. False if that has returned so.
  template <class Visit>
  bool scan(uint64_t from, const Visit& visit) const {
    bool goes_on = true;
    stamps_.scan({from},
                 [&](uint64_t index, Stamp stamp) { return goes_on = visit(index, stamp); });
    return goes_on && (header_stamp_ == 0 || visit(kHeaderIndex, header_stamp_));
  }
  // The stamp 0 removes the part. Keeps the terms up to date.
  void set_stamp(PartState& state, uint64_t index, Stamp stamp) {
    const Stamp header_before = shown_header();
    if (index == kHeaderIndex) {
      header_stamp_ = stamp;
    } else {
      change_term(state, index, stamps_.exchange(index, stamp), stamp);
    }
    change_term(state, kHeaderIndex, header_before, shown_header());
  }

  bool may_be_empty = false;
  // Also while it waits for a cell, and the key is missing.
  uint64_t header = 0;

 private:
  [[nodiscard]] Stamp shown_header() const { return shows() ? header_stamp_ : 0; }
  static void change_term(PartState& state, uint64_t index, Stamp before, Stamp after) {
    if (before == after) return;
    if (before != 0) state.drop_term(WordBytes(index).view(), before);
    if (after != 0) state.add_term(WordBytes(index).view(), after);
  }

  WordTrie stamps_;
  Stamp header_stamp_ = 0;
};

CellRecord& put_part(const Kind& kind, PartState& state, const KeyPart& part) {
  auto& record = state.make<CellRecord>();
  const uint64_t index = word_of(part.name);
  record.may_be_empty = kind.may_be_empty;
  if (index == kHeaderIndex) record.header = word_of(part.value);
  record.set_stamp(state, index, part.stamp);
  state.unbury(part.name);
  return record;
}

void drop_part(PartState& state, CellRecord& record, uint64_t index) {
  if (index == kHeaderIndex) record.header = 0;
  record.set_stamp(state, index, 0);
}

// From the record and the value.
void remove(PartMerge& merge, CellRecord& record, uint64_t index) {
  if (record.stamp_of(index) == 0) return;
  drop_part(merge, record, index);
  Key& key = merge.key();
  if (!key.exists()) return;
  Cells& cells = cells_in(key.entry());
  cells.erase(index);
  cells.set_header(record.header);
  if (!record.shows()) key.drop();
  merge.changed();
}

// REQUIRES: the record has that part.
std::string_view value_of(PartState& state, uint64_t index, Cell::Buffer* buffer) {
  if (index != kHeaderIndex) return cells_in(state.key().entry()).at(index).view(buffer);
  const WordBytes header(state.find<CellRecord>()->header);
  return {buffer->bytes, header.view().copy(buffer->bytes, sizeof(buffer->bytes))};
}

void tell(PartTeller& teller, uint64_t index, Stamp stamp) {
  Cell::Buffer buffer;
  teller.tell({WordBytes(index).view(), value_of(teller, index, &buffer), stamp});
}

}  // namespace

uint64_t word_of(std::string_view bytes) {
  return ByteReader(bytes).fixed<uint64_t>();
}

bool is_cell_part(const KeyPart& part) {
  if (part.name.size() != sizeof(uint64_t) || part.born != 0 || part.stamp == 0) return false;
  return part.is_gone || word_of(part.name) != kHeaderIndex ||
         part.value.size() == sizeof(uint64_t);
}

void write_cell(const Kind& kind, PartWrite& write, const Effect& effect) {
  const auto index = static_cast<uint64_t>(effect.position);
  const WordBytes name(index);
  auto* record = write.find<CellRecord>();
  const Stamp old = record != nullptr ? record->stamp_of(index) : 0;
  if (effect.kind == EffectKind::kPartErase) {
    if (old == 0) return;
    drop_part(write, *record, index);
    return write.emit({.name = name.view(), .stamp = write.stamp_after(old), .is_gone = true});
  }
  const Stamp stamp = write.stamp_after(old != 0 ? old : write.gone(name.view()));
  const KeyPart part{.name = name.view(), .value = effect.value, .stamp = stamp, .prev = old};
  write.claim(stamp);
  put_part(kind, write, part);
  write.emit(part);
}

void merge_cell(const Kind& kind, PartMerge& merge, const KeyPart& part) {
  const uint64_t index = word_of(part.name);
  const Stamp old = merge.make<CellRecord>().stamp_of(index);
  const Stamp here = std::max(old, merge.gone(part.name));
  if (part.stamp < here) return merge.lose(here);
  Cell::Buffer buffer;
  if (part.stamp == old && part.value <= value_of(merge, index, &buffer)) return;
  if (old > part.prev && index != kHeaderIndex) merge.count_conflict(old);
  const CellRecord& record = put_part(kind, merge, part);
  if (!record.shows()) return;
  Key& key = merge.key();
  if (!key.exists())
    key.put(make_entry(kind.type, key.db(), key.name(), std::make_unique<Cells>()));
  Cells& cells = cells_in(key.entry());
  if (index != kHeaderIndex) cells.set(index, part.value);
  cells.set_header(record.header);
  merge.changed();
}

bool erase_cell(PartMerge& merge, const KeyPart& tombstone) {
  CellRecord& record = *merge.find<CellRecord>();
  const uint64_t index = word_of(tombstone.name);
  if (tombstone.stamp <= record.stamp_of(index)) return false;
  remove(merge, record, index);
  return true;
}

void purge_cells(PartMerge& merge, Stamp floor) {
  auto& record = merge.make<CellRecord>();
  std::vector<uint64_t> older;
  record.scan(0, [&](uint64_t index, Stamp stamp) {
    if (stamp < floor) older.push_back(index);
    return true;
  });
  for (const uint64_t index : older) remove(merge, record, index);
}

// The cursor has the next index in `first`.
bool tell_cells(PartTeller& teller, PartCursor* cursor) {
  return teller.find<CellRecord>()->scan(cursor->first, [&](uint64_t index, Stamp stamp) {
    tell(teller, index, stamp);
    cursor->first = index + 1;
    return index == kHeaderIndex || !teller.is_full();
  });
}

void for_each_cell_term(PartState& state, const PartOps::VisitTerm& visit) {
  const auto* record = state.find<CellRecord>();
  if (record == nullptr || !record->shows()) return;
  record->scan(0, [&](uint64_t index, Stamp stamp) {
    visit(WordBytes(index).view(), stamp, 0);
    return true;
  });
}

void tell_cell(PartTeller& teller, std::string_view name) {
  if (name.size() != sizeof(uint64_t)) return;
  const Stamp stamp = teller.find<CellRecord>()->stamp_of(word_of(name));
  if (stamp != 0) tell(teller, word_of(name), stamp);
}

void retract_cell(PartMerge& merge, std::string_view name) {
  remove(merge, *merge.find<CellRecord>(), word_of(name));
}

}  // namespace dyno::sparse
