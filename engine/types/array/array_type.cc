// SPDX-License-Identifier: Apache-2.0
//
// Arrays as a data type: the commands AR* of Redis 8.8, with its replies, errors and events.
#include <algorithm>
#include <string>
#include <vector>

#include "engine/types/array/array.h"
#include "engine/types/data_type.h"
#include "engine/types/sparse/cell_parts.h"
#include "protocol/words.h"

namespace dyno::array {
namespace {

using sparse::CellWriter;

// Holes take no memory, but each is a null in a reply.
constexpr uint64_t kRangeItemsMax = 1'000'000;

constexpr KeyEvent event(std::string_view name) {
  return {name, kArrayEvent, KeyEvent::Gone::kAlsoDel};
}

// Checks every step'th argument after the key.
bool has_indexes(Context& c, size_t step) {
  uint64_t index = 0;
  for (size_t at = 2; at < c.args.size(); at += step) {
    if (!read_index(c, c.args[at], &index)) return false;
  }
  return true;
}

// REQUIRES: has_indexes() has checked it.
uint64_t index_at(Context& c, size_t at) {
  uint64_t index = 0;
  (void)read_index(c, c.args[at], &index);
  return index;
}

// False after an error.
bool make_array(Key& key) {
  return key.exists() ? key.allows(kArray) : CellWriter::create(key, kArray);
}

// --- Reading ------------------------------------------------------------------------------------

void get(Context& c) {
  const Cells* cells = read_array(c);
  uint64_t index = 0;
  if (cells != nullptr && read_index(c, c.args[2], &index)) reply_cell(c.reply, cells->at(index));
}

void get_several(Context& c) {
  const Cells* cells = read_array(c);
  if (cells == nullptr || !has_indexes(c, 1)) return;
  c.reply.array(c.args.size() - 2);
  for (size_t at = 2; at < c.args.size(); ++at) reply_cell(c.reply, cells->at(index_at(c, at)));
}

uint64_t distance(uint64_t a, uint64_t b) {
  return a < b ? b - a : a - b;
}

// One reply for each index of the span.
void reply_span(Reply& reply, const Cells& cells, Span span) {
  uint64_t replied = 0;
  const auto reply_holes = [&](uint64_t until) {
    for (; replied < until; ++replied) reply.null();
  };
  cells.scan(span, [&](uint64_t index, Cell cell) {
    reply_holes(distance(span.from, index));
    reply_cell(reply, cell);
    ++replied;
    return true;
  });
  reply_holes(distance(span.from, span.to) + 1);
}

void get_range(Context& c) {
  Span span;
  if (!read_span(c, 2, &span)) return;
  const Cells* cells = read_array(c);
  if (cells == nullptr) return;
  const uint64_t count = distance(span.from, span.to) + 1;
  if (count > kRangeItemsMax) return c.error("ERR range exceeds maximum of 1000000 items");
  c.reply.array(count);
  reply_span(c.reply, *cells, span);
}

void scan(Context& c) {
  Span span;
  int64_t limit = INT64_MAX;
  if (!read_span(c, 2, &span)) return;
  if (c.args.size() == 6) {
    if (!is_word(c.args[4], "LIMIT")) return c.error(errors::kSyntax);
    if (!read_limit(c, c.args[5], &limit)) return;
  } else if (c.args.size() != 4) {
    return refuse_arity(c);
  }
  const Cells* cells = read_array(c);
  if (cells == nullptr) return;
  const size_t begun = c.reply.begin();
  int64_t found = 0;
  cells->scan(span, [&](uint64_t index, Cell cell) {
    reply_index_and_cell(c.reply, index, cell);
    return ++found < limit;
  });
  c.reply.finish_array(begun, static_cast<size_t>(found));
}

void length(Context& c) {
  if (const Cells* cells = read_array(c)) reply_index(c.reply, cells->end());
}

void count(Context& c) {
  if (const Cells* cells = read_array(c)) reply_index(c.reply, cells->count());
}

// A slice is a leaf of the trie. It counts as dense if it has room for all its indexes.
void reply_slices(Reply& reply, const Cells& cells) {
  constexpr uint32_t kSlice = sparse::WordTrie::kFanout;
  struct {
    int64_t slices = 0;
    double room = 0;
    double elements = 0;
  } dense, thin;
  for (auto first = cells.first_in({}); first;) {
    const uint64_t last = *first | (kSlice - 1);
    uint32_t elements = 0;
    cells.scan({*first, last}, [&elements](uint64_t, Cell) { return ++elements < kSlice; });
    auto& sum = elements > kSlice / 2 ? dense : thin;
    ++sum.slices;
    sum.room += std::bit_ceil(elements);
    sum.elements += elements;
    first = last == UINT64_MAX ? std::nullopt : cells.first_in({last + 1});
  }
  const auto reply_ratio = [&reply](std::string_view name, double sum, double whole) {
    reply.bulk(name);
    reply.number(whole == 0 ? 0 : sum / whole);
  };
  reply.bulk("dense-slices");
  reply.integer(dense.slices);
  reply.bulk("sparse-slices");
  reply.integer(thin.slices);
  reply_ratio("avg-dense-size", dense.room, static_cast<double>(dense.slices));
  reply_ratio("avg-dense-fill", dense.elements, dense.room);
  reply_ratio("avg-sparse-size", thin.room, static_cast<double>(thin.slices));
}

void info(Context& c) {
  const bool is_full = c.args.size() == 3 && is_word(c.args[2], "FULL");
  if (c.args.size() > 2 && !is_full) return c.error(errors::kSyntax);
  const Cells* cells = read_array(c);
  if (cells == nullptr) return;
  if (cells->count() == 0) return c.error(errors::kNoSuchKey);
  const std::pair<std::string_view, uint64_t> figures[] = {
      {"count", cells->count()},
      {"len", cells->end()},
      {"next-insert-index", cells->header() > kIndexMax ? 0 : cells->header()},
      {"slices", cells->trie().leaves()},
      {"directory-size", cells->trie().inner_nodes()},
      {"super-dir-entries", 0},
      {"slice-size", sparse::WordTrie::kFanout},
  };
  c.reply.map(std::size(figures) + (is_full ? 5 : 0));
  for (const auto& [name, figure] : figures) {
    c.reply.bulk(name);
    reply_index(c.reply, figure);
  }
  if (is_full) reply_slices(c.reply, *cells);
}

// --- Writing by index ---------------------------------------------------------------------------

bool fits_from(uint64_t first, Args values) {
  return first <= kIndexMax - (values.size() - 1);
}

// Returns the number of new elements.
int64_t set_from(CellWriter& writer, uint64_t first, Args values) {
  int64_t added = 0;
  for (const std::string_view value : values) added += writer.set(first++, value) ? 1 : 0;
  return added;
}

void set(Context& c) {
  uint64_t first = 0;
  if (!read_index(c, c.args[2], &first)) return;
  const Args values = c.args.subspan(3);
  if (!fits_from(first, values)) return c.error("ERR array index overflow");
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!make_array(key)) return;
  CellWriter writer(key);
  c.reply.integer(set_from(writer, first, values));
  key.changed(event("arset"));
}

void set_several(Context& c) {
  if (c.args.size() % 2 != 0) return refuse_arity(c);
  if (!has_indexes(c, 2)) return;
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!make_array(key)) return;
  CellWriter writer(key);
  int64_t added = 0;
  for (size_t at = 2; at < c.args.size(); at += 2) {
    added += writer.set(index_at(c, at), c.args[at + 1]) ? 1 : 0;
  }
  key.changed(event("armset"));
  c.reply.integer(added);
}

// REQUIRES: low <= high <= kIndexMax.
void erase_between(CellWriter& writer, uint64_t low, uint64_t high) {
  const Cells& cells = writer.cells();
  while (const std::optional<uint64_t> index = cells.first_in({low, high})) writer.erase(*index);
}

// Each range is `width` arguments: an index, or two.
void erase_ranges(Context& c, size_t width, std::string_view event_name) {
  if (c.args.size() % width != 0) return refuse_arity(c);
  if (!has_indexes(c, 1)) return;
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.allows(kArray)) return;
  if (!key.exists()) return c.reply.integer(0);
  CellWriter writer(key);
  const size_t before = writer.cells().count();
  for (size_t at = 2; at < c.args.size(); at += width) {
    const uint64_t from = index_at(c, at);
    if (width == 1) {
      writer.erase(from);
    } else {
      const uint64_t to = index_at(c, at + 1);
      erase_between(writer, std::min(from, to), std::max(from, to));
    }
  }
  const size_t erased = before - writer.cells().count();
  if (erased == before) writer.erase_empty_key();
  if (erased != 0) key.changed(event(event_name));
  reply_index(c.reply, erased);
}

void erase(Context& c) {
  erase_ranges(c, 1, "ardel");
}

void erase_range(Context& c) {
  erase_ranges(c, 2, "ardelrange");
}

// --- The cursor ---------------------------------------------------------------------------------

void insert(Context& c) {
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!make_array(key)) return;
  CellWriter writer(key);
  const uint64_t first = writer.cells().header();
  const Args values = c.args.subspan(2);
  if (!fits_from(first, values)) return c.error("ERR insert index overflow");
  set_from(writer, first, values);
  writer.set_header(first + values.size());
  key.changed(event("arinsert"));
  reply_index(c.reply, writer.cells().header() - 1);
}

// An array that is longer than the ring, or has wrapped around in a shorter one, keeps its latest
// elements, back to the first hole. They move to the start, the oldest first.
void fit_into_ring(CellWriter& writer, uint64_t size) {
  const Cells& cells = writer.cells();
  const uint64_t cursor = cells.header();
  const uint64_t end = cells.end();
  const bool has_wrapped = cursor != 0 && cursor < end;
  if (end == size || (end < size && !has_wrapped)) return;
  std::vector<std::string> latest;
  uint64_t index = cursor == 0 ? end - 1 : (cursor - 1) % end;
  while (latest.size() < std::min(size, end) && cells.at(index).exists()) {
    Cell::Buffer buffer;
    latest.emplace_back(cells.at(index).view(&buffer));
    index = (index == 0 ? end : index) - 1;
  }
  writer.set_header(latest.size());
  for (size_t i = 0; i < latest.size(); ++i) writer.set(i, latest[latest.size() - 1 - i]);
  erase_between(writer, latest.size(), kIndexMax);
}

void insert_into_ring(Context& c) {
  const std::optional<int64_t> given = parse_int64(c.args[2]);
  if (!given) return c.error("ERR invalid size");
  if (*given <= 0) return c.error("ERR size must be positive");
  const auto size = static_cast<uint64_t>(*given);
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!make_array(key)) return;
  CellWriter writer(key);
  fit_into_ring(writer, size);
  uint64_t cursor = writer.cells().header();
  for (const std::string_view value : c.args.subspan(3)) {
    if (cursor >= size) cursor %= size;
    writer.set(cursor++, value);
  }
  writer.set_header(cursor);
  key.changed(event("arring"));
  reply_index(c.reply, cursor - 1);
}

void next(Context& c) {
  const Cells* cells = read_array(c);
  if (cells == nullptr) return;
  cells->header() > kIndexMax ? c.reply.null() : reply_index(c.reply, cells->header());
}

void seek(Context& c) {
  uint64_t cursor = 0;
  if (!read_index(c, c.args[2], &cursor, UINT64_MAX)) return;
  Key key(c, c.args[1], Key::Use::kWrite);
  if (!key.allows(kArray)) return;
  if (!key.exists()) return c.reply.integer(0);
  CellWriter(key).set_header(cursor);
  key.changed(event("arseek"));
  c.reply.integer(1);
}

void last_items(Context& c) {
  const std::optional<int64_t> wanted = parse_int64(c.args[2]);
  if (!wanted) return c.error("ERR invalid COUNT");
  if (*wanted <= 0) return c.reply.array(0);
  if (c.args.size() > 4) return refuse_arity(c);
  const bool is_reversed = c.args.size() == 4;
  if (is_reversed && !is_word(c.args[3], "REV")) return c.error(errors::kSyntax);
  const Cells* cells = read_array(c);
  if (cells == nullptr) return;
  const uint64_t count = std::min<uint64_t>(static_cast<uint64_t>(*wanted), cells->count());
  c.reply.array(count);
  if (count == 0) return;
  // Back from the cursor, and then from the end.
  const uint64_t end = cells->end();
  const uint64_t cursor = cells->header() != 0 ? cells->header() : end;
  const uint64_t newer = std::min(count, cursor);
  const uint64_t older = count - newer;
  if (older != 0 && !is_reversed) reply_span(c.reply, *cells, {end - older, end - 1});
  reply_span(c.reply, *cells,
             is_reversed ? Span{cursor - 1, cursor - newer} : Span{cursor - newer, cursor - 1});
  if (older != 0 && is_reversed) reply_span(c.reply, *cells, {end - 1, end - older});
}

constexpr CommandGroup kGroup = command_group(kArray);
constexpr KeyRange kKey{1, 1, 1};
constexpr uint32_t kGrows = kWrite | kDenyOom;
constexpr std::string_view kSince = "8.8.0";
constexpr std::string_view kPerArgument = "O(1) for each argument";
constexpr std::string_view kPerElement = "O(N) with N the elements in the range";

// clang-format off
const CommandSpec kRows[] = {
    {"ARGET", 3, kReadonly | kFast, kKey, kGroup, kSince, "O(1)",
     "Returns the element at an index of an array.", "key index", get},
    {"ARMGET", -3, kReadonly | kFast, kKey, kGroup, kSince, kPerArgument,
     "Returns the elements at several indexes of an array.", "key index [index ...]", get_several},
    {"ARGETRANGE", 4, kReadonly, kKey, kGroup, kSince, "O(N) with N the length of the range",
     "Returns a range of an array, with nulls for its holes.", "key start end", get_range},
    {"ARSCAN", -4, kReadonly, kKey, kGroup, kSince, kPerElement,
     "Returns the elements in a range of an array, with their indexes.",
     "key start end [LIMIT limit]", scan},
    {"ARGREP", -6, kReadonly, kKey, kGroup, kSince, kPerElement,
     "Finds the elements in a range of an array that match texts or patterns.",
     "key start end (EXACT string | MATCH string | GLOB pattern | RE pattern) "
     "[(EXACT string | MATCH string | GLOB pattern | RE pattern) ...] [AND | OR] [LIMIT limit] "
     "[WITHVALUES] [NOCASE]", grep},
    {"AROP", -5, kReadonly, kKey, kGroup, kSince, kPerElement,
     "Combines or counts the elements in a range of an array.",
     "key start end (SUM | MIN | MAX | AND | OR | XOR | MATCH value | USED)", aggregate},
    {"ARLEN", 2, kReadonly | kFast, kKey, kGroup, kSince, "O(1)",
     "Returns the highest index of an array plus one.", "key", length},
    {"ARCOUNT", 2, kReadonly | kFast, kKey, kGroup, kSince, "O(1)",
     "Returns the number of elements in an array.", "key", count},
    {"ARINFO", -2, kReadonly, kKey, kGroup, kSince, "O(1), or O(N) with FULL",
     "Returns the figures of an array.", "key [FULL]", info},
    {"ARSET", -4, kGrows | kFast, kKey, kGroup, kSince, kPerArgument,
     "Sets consecutive elements of an array.", "key index value [value ...]", set},
    {"ARMSET", -4, kGrows | kFast, kKey, kGroup, kSince, kPerArgument,
     "Sets the elements at several indexes of an array.", "key index value [index value ...]",
     set_several},
    {"ARDEL", -3, kWrite | kFast, kKey, kGroup, kSince, kPerArgument,
     "Removes elements of an array, and leaves holes.", "key index [index ...]", erase},
    {"ARDELRANGE", -4, kWrite, kKey, kGroup, kSince, kPerElement,
     "Removes the elements in ranges of an array.", "key start end [start end ...]", erase_range},
    {"ARINSERT", -3, kGrows | kFast, kKey, kGroup, kSince, kPerArgument,
     "Sets elements at the cursor of an array, and advances it.", "key value [value ...]", insert},
    {"ARRING", -4, kGrows, kKey, kGroup, kSince, "O(1) for each value, and O(N) for a new size",
     "Inserts elements into an array as into a ring buffer.", "key size value [value ...]",
     insert_into_ring},
    {"ARNEXT", 2, kReadonly | kFast, kKey, kGroup, kSince, "O(1)",
     "Returns the cursor of an array.", "key", next},
    {"ARSEEK", 3, kWrite | kFast, kKey, kGroup, kSince, "O(1)",
     "Moves the cursor of an array.", "key index", seek},
    {"ARLASTITEMS", -3, kReadonly, kKey, kGroup, kSince, "O(N) with N the count",
     "Returns the elements before the cursor of an array.", "key count [REV]", last_items},
};
// clang-format on

constexpr PartFormat kPartFormat{sparse::is_cell_part};

}  // namespace
}  // namespace dyno::array

namespace dyno {

extern const DataType kArrayType{
    .type = array::kArray,
    .name = "array",
    .title = "Arrays",
    .group = "array",
    .values = &sparse::kValueOps<array::kKind>,
    .add_commands = [](CommandTable& table) { table.add(array::kRows); },
    .rdb = &array::kRdbOps,
    .format = &array::kPartFormat,
    .parts = &sparse::kPartOps<array::kKind>,
    .peer_version = kPeerVersion3};

}  // namespace dyno
