// SPDX-License-Identifier: Apache-2.0
//
//   part    name                 born
//   root    board:u64            0           `board` is the root's timestamp, big-endian
//   cell    board:u64 '.' cell   board
//
// The latest board that has its root shows. Cells of a later one wait for theirs. For brevity, each
// change takes time for the whole board, and the record repeats the values.
#include "tests/toy/toy_type.h"

#include <algorithm>
#include <cstring>
#include <string>
#include <tuple>

#include "engine/memory/containers.h"
#include "engine/replica/part_ops.h"
#include "engine/types/rdb_module.h"
#include "engine/types/rdb_ops.h"

namespace dyno::toy {

namespace {

// --- The value ----------------------------------------------------------------------------------

struct Board : memory::Counted {
  memory::NameMap<memory::Text> cells;
};

Board& board_of(const Entry* entry) {
  return *entry->large<Board>();
}

Entry* make_entry(int db, std::string_view name, bool has_deadline, const Board& board) {
  Entry* entry = Entry::make(kToy, Encoding::kLarge, db, name, has_deadline, sizeof(Board*));
  entry->set_large(new Board(board));
  return entry;
}

// A kPart without an element makes a board. In the others, the element is the cell.
void record_board(Key& key) {
  key.record(EffectKind::kPart);
  for (const auto& [cell, value] : board_of(key.entry()).cells) {
    key.record(EffectKind::kPart, cell, value);
  }
  if (key.deadline() >= 0) key.record(EffectKind::kDeadline, {}, {}, key.deadline());
}

const ValueOps kValues = {
    .length = [](const Entry* entry) { return board_of(entry).cells.size(); },
    .value_bytes = [](const Entry*) { return sizeof(Board*); },
    .destroy = [](Entry* entry) { delete &board_of(entry); },
    .destroy_some =
        [](Entry* entry, size_t) {
          delete &board_of(entry);
          return true;
        },
    .copy =
        [](const Entry* entry, int db, std::string_view name) {
          Entry* copy = make_entry(db, name, entry->has_deadline(), board_of(entry));
          if (entry->has_deadline()) copy->set_deadline(entry->deadline());
          return copy;
        },
    .encoding_name = [](const Entry*) { return std::string_view("raw"); },
    .memory_bytes =
        [](const Entry* entry, size_t) {
          size_t bytes = memory::usable_bytes(entry) + sizeof(Board);
          for (const auto& [cell, value] : board_of(entry).cells) {
            bytes += memory::kTreeNodeBytes + 2 * sizeof(memory::Text) + cell.size() + value.size();
          }
          return bytes;
        },
    .record = record_board,
};

// --- Commands -----------------------------------------------------------------------------------

constexpr KeyEvent kChanged{"toy.change", kModuleEvent};

void toy_new(Context& c) {
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.allows(kToy) || (!key.exists() && !may_create(c, kToy))) return;
  if (!key.exists()) key.put(make_entry(key.db(), key.name(), false, {}));
  board_of(key.entry()).cells.clear();
  key.record(EffectKind::kPart);
  key.changed(kChanged);
  c.reply.ok();
}

void toy_set(Context& c) {
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.allows(kToy)) return;
  if (!key.exists()) return c.error("ERR no such key");
  if (c.args[2].empty()) return c.error("ERR expected the name of a cell");
  board_of(key.entry()).cells[memory::Text(c.args[2])] = c.args[3];
  key.record(EffectKind::kPart, c.args[2], c.args[3]);
  key.changed(kChanged);
  c.reply.ok();
}

void toy_del(Context& c) {
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.allows(kToy)) return;
  const bool had = key.exists() && board_of(key.entry()).cells.erase(memory::Text(c.args[2])) != 0;
  if (had) {
    key.record(EffectKind::kPartErase, c.args[2]);
    key.changed(kChanged);
  }
  c.reply.integer(had ? 1 : 0);
}

void toy_all(Context& c) {
  Key key(c, c.args[1], Key::Use::kRead);
  if (!key.allows(kToy)) return;
  if (!key.exists()) return c.reply.null();
  std::string text;
  for (const auto& [cell, value] : board_of(key.entry()).cells) {
    text.append(cell).append("=").append(value).append(";");
  }
  c.reply.bulk(text);
}

constexpr CommandGroup kGroup = command_group(kToy);
// clang-format off
const CommandSpec kRows[] = {
    {"TOY.NEW", 2, kWrite | kDenyOom, {1, 1, 1}, kGroup, "1.0.0", "O(N)", "Makes a board.", "key",
     toy_new},
    {"TOY.SET", 4, kWrite | kDenyOom, {1, 1, 1}, kGroup, "1.0.0", "O(N)", "Sets a cell.",
     "key cell value", toy_set},
    {"TOY.DEL", 3, kWrite, {1, 1, 1}, kGroup, "1.0.0", "O(N)", "Removes a cell.", "key cell",
     toy_del},
    {"TOY.ALL", 2, kReadonly, {1, 1, 1}, kGroup, "1.0.0", "O(N)", "Answers all cells.", "key",
     toy_all},
};
// clang-format on

// --- The RDB form -------------------------------------------------------------------------------

constexpr std::string_view kModule = "dyno-toy0";

uint16_t save(const Entry* entry, std::string* out) {
  ModuleWriter writer(kModule, /*version=*/1, out);
  writer.put_unsigned(board_of(entry).cells.size());
  for (const auto& [cell, value] : board_of(entry).cells) {
    writer.put_string(cell);
    writer.put_string(value);
  }
  return writer.finish();
}

OwnedEntry load(std::string_view* bytes, uint64_t string_bytes_max) {
  ModuleReader reader(bytes, string_bytes_max);
  if (reader.version() != 1) return nullptr;
  Board board;
  for (uint64_t left = reader.take_unsigned(); left > 0 && reader.is_good(); --left) {
    const std::string cell = reader.take_string();
    if (cell.empty()) return nullptr;
    board.cells[memory::Text(cell)] = reader.take_string();
  }
  return OwnedEntry(reader.finish() ? make_entry(0, {}, false, board) : nullptr);
}

constexpr RdbOps kRdb = {kModule, save, load};

// --- Parts --------------------------------------------------------------------------------------

constexpr size_t kRootBytes = sizeof(Stamp);

std::string name_of(Stamp board, std::string_view cell) {
  std::string name;
  for (int shift = 56; shift >= 0; shift -= 8) name += static_cast<char>(board >> shift);
  return cell.empty() ? name : name.append(".").append(cell);
}

Stamp board_in(std::string_view name) {
  Stamp board = 0;
  for (const char byte : name.substr(0, kRootBytes))
    board = board << 8 | static_cast<uint8_t>(byte);
  return board;
}

bool is_root(std::string_view name) {
  return name.size() == kRootBytes;
}

KeyPart part_of(std::string_view name, std::string_view value, Stamp stamp) {
  return {name, value, stamp, is_root(name) ? 0 : board_in(name)};
}

bool is_valid(const KeyPart& part) {
  if (is_root(part.name))
    return !part.is_gone && part.born == 0 && board_in(part.name) == part.stamp;
  if (part.name.size() < kRootBytes + 2 || part.name[kRootBytes] != '.') return false;
  return part.is_gone || (part.born != 0 && part.born == board_in(part.name));
}

void fold_parts(PartFold& fold) {
  Stamp shown = 0;
  for (const KeyPart& part : fold.parts) {
    if (is_root(part.name)) shown = std::max(shown, part.stamp);
  }
  std::erase_if(fold.parts,
                [&](const KeyPart& part) { return !part.is_gone && part.birth() < shown; });
  std::ranges::sort(fold.parts, [](const KeyPart& a, const KeyPart& b) {
    return std::tie(a.name, b.stamp, a.is_gone, b.value) <
           std::tie(b.name, a.stamp, b.is_gone, a.value);
  });
  const auto same = [](const KeyPart& a, const KeyPart& b) { return a.name == b.name; };
  fold.parts.erase(std::unique(fold.parts.begin(), fold.parts.end(), same), fold.parts.end());
}

constexpr PartFormat kFormat = {is_valid, fold_parts};

// --- Replication --------------------------------------------------------------------------------

struct Record final : PartRecord {
  struct Row {
    Stamp stamp = 0;
    memory::Text value;
  };

  [[nodiscard]] bool empty() const override { return rows.empty(); }
  [[nodiscard]] Births births() const override {
    Births all;
    for (const auto& [name, row] : rows) all.add(board_in(name));
    return all;
  }
  // Rows of earlier boards are dropped, so the one that shows comes first. 0: none does.
  [[nodiscard]] Stamp shown() const {
    return !rows.empty() && is_root(rows.begin()->first) ? rows.begin()->second.stamp : 0;
  }
  [[nodiscard]] Row find(std::string_view name) const {
    const auto found = rows.find(name);
    return found == rows.end() ? Row{} : found->second;
  }
  void put(const KeyPart& part) {
    rows[memory::Text(part.name)] = {part.stamp, memory::Text(part.value)};
    if (is_root(part.name)) drop_below(part.stamp);
  }
  void drop_below(Stamp board) { rows.erase(rows.begin(), rows.lower_bound(name_of(board, {}))); }

  memory::NameMap<Row> rows;
};

void for_each_term(PartState& state, const PartOps::VisitTerm& visit) {
  const Record& record = state.make<Record>();
  for (const auto& [name, row] : record.rows) {
    if (board_in(name) == record.shown()) visit(name, row.stamp, 0);
  }
}

template <class Change>
void change_record(PartState& state, const Change& change) {
  for_each_term(state, [&](auto name, Stamp stamp, uint64_t) { state.drop_term(name, stamp); });
  change(state.make<Record>());
  for_each_term(state, [&](auto name, Stamp stamp, uint64_t) { state.add_term(name, stamp); });
}

// Makes the value follow the record.
template <class Change>
void change_both(PartMerge& merge, const Change& change) {
  change_record(merge, change);
  const Record& record = merge.make<Record>();
  Board board;
  for (const auto& [name, row] : record.rows) {
    if (board_in(name) != record.shown() || is_root(name)) continue;
    board.cells[name.substr(kRootBytes + 1)] = row.value;
  }
  Key& key = merge.key();
  const bool shows = record.shown() != 0;
  if (key.exists() ? shows && board_of(key.entry()).cells == board.cells : !shows) return;
  shows ? key.put(make_entry(key.db(), key.name(), false, board)) : key.drop();
  merge.changed();
}

void write_effect(PartWrite& write, const Effect& effect) {
  const Record* record = write.find<Record>();
  if (effect.element.empty()) {
    const Stamp stamp = write.stamp_after(record == nullptr ? 0 : record->births().latest);
    const std::string name = name_of(stamp, {});
    write.claim(stamp);
    change_record(write, [&](Record& changed) { changed.put(part_of(name, {}, stamp)); });
    return write.emit(part_of(name, {}, stamp));
  }
  const std::string name = name_of(record->shown(), effect.element);
  const Stamp stamp = write.stamp_after(std::max(record->find(name).stamp, write.gone(name)));
  if (effect.kind == EffectKind::kPartErase) {
    change_record(write, [&](Record& changed) { changed.rows.erase(memory::Text(name)); });
    return write.emit({.name = name, .stamp = stamp, .is_gone = true});
  }
  const KeyPart part = part_of(name, effect.value, stamp);
  write.claim(part.birth());
  write.unbury(name);
  change_record(write, [&](Record& changed) { changed.put(part); });
  write.emit(part);
}

void merge_part(PartMerge& merge, const KeyPart& part) {
  const Record& record = merge.make<Record>();
  const Record::Row old = record.find(part.name);
  if (part.birth() < record.shown()) return merge.lose(record.shown());
  const Stamp here = std::max(old.stamp, merge.gone(part.name));
  if (part.stamp < here) return merge.lose(here);
  if (part.stamp == old.stamp && part.value <= old.value) return;
  merge.unbury(part.name);
  change_both(merge, [&](Record& changed) { changed.put(part); });
}

bool erase_part(PartMerge& merge, const KeyPart& tombstone) {
  if (tombstone.stamp <= merge.find<Record>()->find(tombstone.name).stamp) return false;
  change_both(merge, [&](Record& changed) { changed.rows.erase(memory::Text(tombstone.name)); });
  return true;
}

void purge_parts(PartMerge& merge, Stamp floor) {
  change_both(merge, [&](Record& changed) { changed.drop_below(floor); });
}

bool tell_all(PartTeller& teller, PartCursor* cursor) {
  const auto& rows = teller.find<Record>()->rows;
  for (auto at = rows.upper_bound(cursor->name); at != rows.end(); ++at) {
    teller.tell(part_of(at->first, at->second.value, at->second.stamp));
    cursor->name = at->first;
    if (teller.is_full()) return false;
  }
  return true;
}

constexpr PartOps kParts = {write_effect, merge_part, erase_part,
                            purge_parts,  tell_all,   for_each_term};

}  // namespace

const DataType kToyType = {
    .type = kToy,
    .name = kModule,
    .title = "Boards",
    .group = "toy",
    .values = &kValues,
    .add_commands = [](CommandTable& table) { table.add(kRows); },
    .rdb = &kRdb,
    .format = &kFormat,
    .parts = &kParts,
    .peer_version = kPeerVersion + 1,
};

}  // namespace dyno::toy
