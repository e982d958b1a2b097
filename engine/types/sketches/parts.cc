// SPDX-License-Identifier: Apache-2.0
#include "engine/types/sketches/parts.h"

#include <algorithm>
#include <compare>
#include <tuple>
#include <vector>

#include "engine/types/murmur.h"
#include "engine/types/sketches/cell_list.h"
#include "engine/types/sketches/editor.h"

namespace dyno::sketches {
namespace {

// Tells the sketches of a key apart, and orders them.
struct Identity {
  Stamp born = 0;
  Shape shape{};

  friend auto operator<=>(const Identity&, const Identity&) = default;
};

Identity identity_of(const Sketch& sketch) {
  return {sketch.born(), sketch.shape()};
}

std::optional<Identity> identity_of(const KeyPart& part) {
  Identity identity{part.birth()};
  ByteReader name(part.name);
  for (uint64_t& number : identity.shape) number = name.varint();
  return name.is_done() ? std::optional(identity) : std::nullopt;
}

bool beats(const Cell& cell, const Cell& other) {
  return std::tie(cell.stamp, cell.bytes) > std::tie(other.stamp, other.bytes);
}

// Packs cells into parts. Their bytes must stay until they are sent.
class Packer {
 public:
  Packer(const Identity& identity, std::function<void(const KeyPart&)> send)
      : born_(identity.born), send_(std::move(send)) {
    for (const uint64_t number : identity.shape) append_varint(&name_, number);
  }

  // Returns whether that has sent a part, which has all cells so far.
  bool add(const Cell& cell) {
    cells_.push_back(cell);
    bytes_ += cell.bytes.size() + sizeof(Stamp);
    return bytes_ >= kListBytes && (send_part(), true);
  }
  // A sketch without cells needs a part, too.
  void finish() {
    if (!cells_.empty() || !has_sent_) send_part();
  }

 private:
  void send_part() {
    Stamp stamp = born_;
    for (const Cell& cell : cells_) stamp = std::max(stamp, cell.stamp);
    std::string list;
    list.reserve(bytes_);
    for (const Cell& cell : cells_) append_cell(&list, cell, stamp);
    send_({.name = name_, .value = list, .stamp = stamp, .born = born_});
    cells_.clear();
    bytes_ = 0;
    has_sent_ = true;
  }

  const Stamp born_;
  const std::function<void(const KeyPart&)> send_;
  std::string name_;
  std::vector<Cell> cells_;
  size_t bytes_ = 0;
  bool has_sent_ = false;
};

struct SketchRecord final : PartRecord {
  [[nodiscard]] bool empty() const override { return born == 0; }
  [[nodiscard]] Births births() const override { return empty() ? Births{} : Births{born, born}; }

  // Those of the key's one term.
  Stamp born = 0;
  uint64_t detail = 0;
};

uint64_t detail_of(const Shape& shape, uint64_t fingerprint) {
  return murmur({reinterpret_cast<const char*>(shape.data()), sizeof(shape)}, fingerprint);
}

// Brings the record and the term up to date.
void settle(PartState& state) {
  auto& record = state.make<SketchRecord>();
  if (!record.empty()) state.drop_term({}, record.born, record.detail);
  record.born = 0;
  if (!state.key().exists()) return;
  const Sketch& sketch = sketch_in(state.key().entry());
  record.born = sketch.born();
  record.detail = detail_of(sketch.shape(), sketch.fingerprint());
  state.add_term({}, record.born, record.detail);
}

// What Change::kEdited records.
struct Before {
  explicit Before(std::string_view bytes)
      : born(ByteReader(bytes).fixed<Stamp>()), list(bytes.substr(sizeof(Stamp))) {}

  Stamp born;
  std::string_view list;
};

void write_creation(PartWrite& write, Sketch& sketch) {
  const SketchRecord* record = write.find<SketchRecord>();
  const Stamp born = write.stamp_after(record == nullptr ? 0 : record->born);
  write.claim(born);
  sketch.create_at(born, write.rack());
  settle(write);
  Packer packer(identity_of(sketch), [&write](const KeyPart& part) { write.emit(part); });
  sketch.for_each(0, [&packer](const Cell& cell) { return packer.add(cell), true; });
  packer.finish();
}

void write_edit(PartWrite& write, Sketch& sketch, std::string_view recorded) {
  const Before before(recorded);
  Stamp latest = sketch.born();
  for_each_listed(before.list, before.born,
                  [&latest](const Cell& old) { latest = std::max(latest, old.stamp); });
  const Stamp stamp = write.stamp_after(latest);
  write.will_change(recorded);
  write.claim(sketch.born());
  Packer packer(identity_of(sketch), [&write](const KeyPart& part) { write.emit(part); });
  for_each_listed(before.list, before.born, [&](const Cell& old) {
    const Cell cell{old.address, stamp, sketch.cell(old.address).bytes};
    sketch.put(cell);
    packer.add(cell);
  });
  settle(write);
  packer.finish();
}

}  // namespace

bool is_valid_part(const Kind& kind, const KeyPart& part) {
  const std::optional<Identity> identity = identity_of(part);
  const std::optional<Extent> extent = identity ? kind.extent(identity->shape) : std::nullopt;
  return extent && !part.is_gone && part.birth() != 0 &&
         is_valid_list(part.value, part.stamp, *extent, part.birth(), part.stamp);
}

void fold_parts(PartFold& fold) {
  if (fold.parts.empty()) return;
  Identity latest;
  for (const KeyPart& part : fold.parts) latest = std::max(latest, identity_of(part).value());
  std::vector<Cell> cells;
  for (const KeyPart& part : fold.parts) {
    if (identity_of(part) != latest) continue;
    for_each_listed(part.value, part.stamp, [&cells](const Cell& cell) { cells.push_back(cell); });
  }
  std::ranges::sort(cells, [](const Cell& a, const Cell& b) {
    return a.address != b.address ? a.address < b.address : beats(a, b);
  });
  fold.parts.clear();
  Packer packer(latest, [&fold](KeyPart part) {
    part.name = fold.bytes.emplace_back(part.name);
    part.value = fold.bytes.emplace_back(part.value);
    fold.parts.push_back(part);
  });
  for (size_t i = 0; i < cells.size(); ++i) {
    if (i == 0 || cells[i].address != cells[i - 1].address) packer.add(cells[i]);
  }
  packer.finish();
}

void write_effect(PartWrite& write, const Effect& effect) {
  Sketch& sketch = sketch_in(write.key().entry());
  static_cast<Change>(effect.count) == Change::kCreated ? write_creation(write, sketch)
                                                        : write_edit(write, sketch, effect.value);
}

void merge_part(Type type, PartMerge& merge, const KeyPart& part) {
  Key& key = merge.key();
  const Identity identity = identity_of(part).value();
  const Identity here = key.exists() ? identity_of(sketch_in(key.entry())) : Identity{};
  if (identity < here) return merge.lose(here.born);
  bool is_changed = identity > here;
  if (is_changed) put_sketch(key, type, std::make_unique<Sketch>(identity.shape, identity.born));
  Sketch& sketch = sketch_in(key.entry());
  for_each_listed(part.value, part.stamp, [&](const Cell& cell) {
    if (!beats(cell, sketch.cell(cell.address))) return;
    sketch.put(cell);
    is_changed = true;
  });
  if (!is_changed) return merge.lose(0);
  settle(merge);
  merge.changed();
}

void purge_parts(PartMerge& merge, Stamp floor) {
  if (merge.key().exists() && sketch_in(merge.key().entry()).born() < floor) {
    merge.key().drop();
    merge.changed();
  }
  settle(merge);
}

// The cursor has the sketch's birth in `first`, and the next address in `second`.
bool tell_all(PartTeller& teller, PartCursor* cursor) {
  if (!teller.key().exists()) return true;
  const Sketch& sketch = sketch_in(teller.key().entry());
  const Address first = cursor->first == sketch.born() ? cursor->second : 0;
  Packer packer(identity_of(sketch), [&teller](const KeyPart& part) { teller.tell(part); });
  const bool is_done = sketch.for_each(first, [&](const Cell& cell) {
    if (!teller.wants(cell.stamp) || !packer.add(cell) || !teller.is_full()) return true;
    *cursor = {.first = sketch.born(), .second = cell.address + 1};
    return false;
  });
  packer.finish();
  return is_done;
}

void for_each_term(PartState& state, const PartOps::VisitTerm& visit) {
  if (!state.key().exists()) return;
  const Sketch& sketch = sketch_in(state.key().entry());
  uint64_t sum = 0;
  sketch.for_each(0, [&](const Cell& cell) { return sum += Sketch::fingerprint_of(cell), true; });
  visit({}, sketch.born(), detail_of(sketch.shape(), sum));
}

void retract_edit(PartMerge& merge, std::string_view recorded) {
  const Before before(recorded);
  if (!merge.key().exists()) return;
  Sketch& sketch = sketch_in(merge.key().entry());
  if (sketch.born() != before.born) return;
  for_each_listed(before.list, before.born, [&sketch](const Cell& old) { sketch.put(old); });
  settle(merge);
}

}  // namespace dyno::sketches
