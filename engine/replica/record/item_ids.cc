// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/record/item_ids.h"

#include <algorithm>
#include <array>
#include <span>
#include <tuple>

#include "engine/base/bit_mix.h"
#include "protocol/check.h"

namespace dyno {
namespace {

// The last of `count` places for which is_after(place) is false; 0 if there is none. Lists change
// near their ends, so the search gallops from the likelier one. Before that it tries `hint`, unless
// that is 0, and the next place: the pushes of another rack lie close to each other.
size_t last_where_not(size_t count, size_t hint, bool from_front, auto is_after) {
  if (hint != 0 && hint + 1 < count && !is_after(hint)) {
    if (is_after(hint + 1)) return hint;
    if (hint + 2 == count || is_after(hint + 2)) return hint + 1;
  }
  size_t low = 0;       // Not after, or the first.
  size_t high = count;  // After, or the end.
  auto narrow = [&](size_t place) {
    const bool after = is_after(place);
    (after ? high : low) = place;
    return after;
  };
  // A queue is emptied at the far end.
  if (count > 1) narrow(from_front ? 1 : count - 1);
  if (high - low > 1) narrow(from_front ? count - 1 : 1);
  for (size_t step = 1; high - low > step; step *= 4) {
    if (narrow(from_front ? low + step : high - step) == from_front) break;
  }
  while (high - low > 1) {
    const size_t middle = (low + high) / 2;
    is_after(middle) ? high = middle : low = middle;
  }
  return low;
}

}  // namespace

ItemIds::ItemIds(void* chunk, size_t size) : size_(size) {
  chunks_.insert(0, {Rows(chunk), size});
}

ItemIds::ItemIds(std::span<const ItemId> few) : size_(few.size()) {
  DYNO_CHECK(!few.empty() && few.size() <= kFewMax);
  std::array<Rows::Row, kFewMax> rows;
  size_t count = 0;
  Run run = Run::of(few.front(), 1);
  for (const ItemId& id : few.subspan(1)) {
    if (run.is_followed_by(id)) {
      ++run.count;
    } else {
      rows[count++] = Chunk::row_of(std::exchange(run, Run::of(id, 1)));
    }
  }
  rows[count++] = Chunk::row_of(run);
  chunks_.insert(0, {Rows(), size_});
  chunks_[0].rows.assign(std::span(rows).first(count), Rows::kEarlyBits);
}

void* ItemIds::release_chunk() {
  void* chunk = chunks_[0].rows.release();
  clear();
  return chunk;
}

uint32_t ItemIds::leave_thin_spans(uint32_t first) {
  constexpr size_t kMovedChunks = 16;
  const size_t end = std::min(first + kMovedChunks, chunks_.size());
  for (size_t i = first; i < end; ++i) chunks_[i].rows.leave_thin_span();
  return end < chunks_.size() ? static_cast<uint32_t>(end) : 0;
}

uint32_t ItemIds::Run::count_before(const ItemId& id) const {
  if (inserted != 0) return id == this->id(0) ? 0 : 1;
  // Within the run only the index differs, if the identity belongs to its command at all.
  if (stamp != id.stamp || head != id.head) return count;
  const uint64_t distance = head ? index - id.index : id.index - index;
  return static_cast<uint32_t>(std::min<uint64_t>(distance + (id.offset > 0 ? 1 : 0), count));
}

ItemIds::Run ItemIds::Chunk::run(size_t i) const {
  return run_of(rows.at(i));
}

ItemIds::Run ItemIds::Chunk::run_of(const Rows::Row& row) {
  Stamp stamp = row[kMs] << kStampMsShift | row[kLogical] << kStampRackBits | row[kRack];
  return {stamp,
          static_cast<uint32_t>(row[kIndex]),
          static_cast<uint32_t>(row[kCountAndHead] >> 1),
          (row[kCountAndHead] & 1) != 0,
          unzigzag(row[kOffset]),
          row[kInsertedMs] << kStampMsShift | row[kInsertedRest]};
}

ItemIds::Rows::Row ItemIds::Chunk::row_of(const Run& run) {
  return {run.stamp >> kStampMsShift,
          stamp_logical(run.stamp),
          stamp_rack(run.stamp),
          run.index,
          uint64_t{run.count} << 1 | (run.head ? 1 : 0),
          zigzag(run.offset),
          run.inserted >> kStampMsShift,
          run.inserted & ((Stamp{1} << kStampMsShift) - 1)};
}

// Side and stamp nearly always decide, and then the other columns need not be read.
[[gnu::flatten]] bool ItemIds::Chunk::is_after(size_t i, const ItemId& id) const {
  const Run first = run_of(rows.usual_at(i));
  if (first.head != id.head) return id.head;
  if (first.stamp != id.stamp) return id.head == (first.stamp < id.stamp);
  return comes_before(id, run(i).id(0));
}

size_t ItemIds::Chunk::last_not_after(const ItemId& id, size_t hint) const {
  return last_where_not(rows.size(), hint, id.head, [&](size_t i) { return is_after(i, id); });
}

size_t ItemIds::last_not_after(const ItemId& id) const {
  const auto is_after = [&](size_t i) { return chunks_[i].is_after(0, id); };
  return last_where_not(chunks_.size(), last_chunk_, id.head, is_after);
}

std::pair<size_t, uint32_t> ItemIds::Chunk::locate(size_t position) const {
  if (has_only_singles()) return {position, 0};
  size_t i = 0;
  size_t before = 0;
  if (position * 2 < size) {
    while (position >= before + count(i)) before += count(i++);
  } else {
    for (i = rows.size(), before = size; position < before;) before -= count(--i);
  }
  return {i, static_cast<uint32_t>(position - before)};
}

ItemIds::Place ItemIds::locate(size_t position) const {
  DYNO_CHECK(position < size_);
  Place place{last_chunk_, 0, 0, before_last_};
  if (2 * position < before_last_) {
    place = {0, 0, 0, 0};
  } else if (2 * position > before_last_ + size_) {
    place = {chunks_.size(), 0, 0, size_};
  }
  while (position < place.before_chunk) place.before_chunk -= chunks_[--place.chunk].size;
  while (position >= place.before_chunk + chunks_[place.chunk].size) {
    place.before_chunk += chunks_[place.chunk++].size;
  }
  std::tie(place.run, place.offset) = chunks_[place.chunk].locate(position - place.before_chunk);
  return place;
}

ItemIds::Place ItemIds::lower_place(const ItemId& id) const {
  if (empty() || (id.head && chunks_[0].is_after(0, id))) return {0, 0, 0};
  const size_t chunk = last_not_after(id);
  Place place{chunk, chunks_[chunk].last_not_after(id, last_run_), 0};
  last_run_ = place.run;
  const Run run = chunks_[chunk].run(place.run);
  if (comes_before(id, run.id(0))) return place;
  place.offset = run.count_before(id);
  if (place.offset == run.count) {
    place.offset = 0;
    ++place.run;
  }
  return place;
}

// Counts from the nearest of the three chunks for which that is known.
size_t ItemIds::before(size_t chunk) const {
  size_t from = last_chunk_;
  size_t count = before_last_;
  if (2 * chunk < from) {
    from = count = 0;
  } else if (2 * chunk > from + chunks_.size()) {
    from = chunks_.size();
    count = size_;
  }
  while (from < chunk) count += chunks_[from++].size;
  while (from > chunk) count -= chunks_[--from].size;
  return count;
}

size_t ItemIds::position_of(const Place& place) const {
  size_t position = before(place.chunk);
  if (place.chunk != 0 && place.chunk + 1 < chunks_.size()) {
    last_chunk_ = place.chunk;
    before_last_ = position;
  }
  const Chunk& chunk = chunks_[place.chunk];
  if (place.run == chunk.rows.size()) return position + chunk.size;
  if (chunk.has_only_singles()) return position + place.run;
  for (size_t i = 0; i < place.run; ++i) position += chunk.count(i);
  return position + place.offset;
}

ItemId ItemIds::at(size_t position) const {
  Place place = locate(position);
  return chunks_[place.chunk].run(place.run).id(place.offset);
}

size_t ItemIds::lower_bound(const ItemId& id) const {
  if (empty()) return 0;
  return position_of(lower_place(id));
}

std::optional<size_t> ItemIds::find(const ItemId& id) const {
  return find_at(lower_place(id), id);
}

// Moves a place at the end of a chunk to the beginning of the next.
std::optional<ItemId> ItemIds::id_at(Place* place) const {
  if (empty()) return std::nullopt;
  if (place->run == chunks_[place->chunk].rows.size()) {
    if (++place->chunk == chunks_.size()) return std::nullopt;
    place->run = 0;
  }
  return chunks_[place->chunk].run(place->run).id(place->offset);
}

std::optional<size_t> ItemIds::find_at(Place place, const ItemId& id) const {
  if (id_at(&place) != id) return std::nullopt;
  return position_of(place);
}

ItemIds::Range ItemIds::span(const ItemId& first, uint32_t count) const {
  ItemId last = first;
  last.index += count - 1;
  const auto end = find(first.head ? first : last);
  if (count == 1) return {end.value_or(0), end ? 1U : 0U};
  const size_t position = lower_bound(first.head ? last : first);
  return {position, (end ? *end + 1 : lower_bound(first.head ? first : last)) - position};
}

std::vector<ItemIds::Range> ItemIds::pushed_in(Range range) const {
  std::vector<Range> ranges;
  size_t position = range.position;
  for_each_run(range.position, range.count, [&](const ItemId& id, uint32_t count) {
    if (id.is_pushed()) {
      const bool follows =
          !ranges.empty() && ranges.back().position + ranges.back().count == position;
      if (!follows) ranges.push_back({position, 0});
      ranges.back().count += count;
    }
    position += count;
  });
  return ranges;
}

size_t ItemIds::count_of(const ItemId& first, uint32_t count) const {
  size_t sum = 0;
  for_each_range(first, count, [&](Range here) { sum += here.count; });
  return sum;
}

// Extends the run before the place, or the one at it, by an adjacent run. Returns false if neither
// fits.
bool ItemIds::extend(const Place& place, const Run& run) {
  Chunk& chunk = chunks_[place.chunk];
  if (place.offset != 0) return false;
  if (place.run > 0) {
    Run before = chunk.run(place.run - 1);
    if (before.is_followed_by(run.id(0))) {
      before.count += run.count;
      chunk.set(place.run - 1, before);
      return true;
    }
  }
  if (place.run < chunk.rows.size()) {
    Run after = chunk.run(place.run);
    if (run.is_followed_by(after.id(0))) {
      after.index = run.index;
      after.count += run.count;
      chunk.set(place.run, after);
      return true;
    }
  }
  return false;
}

// Splits near the end of the list if the run was added there: the other part stays as it is.
void ItemIds::split(size_t chunk, size_t added) {
  constexpr size_t kEndRuns = 8;
  Chunk& full = chunks_[chunk];
  const bool at_head = chunk == 0 && added < kEndRuns;
  const bool at_tail = chunk + 1 == chunks_.size() && added + kEndRuns > full.rows.size();
  const size_t count = at_head || at_tail ? kEndRuns : kChunkRuns / 2;
  const size_t first = at_head ? 0 : full.rows.size() - count;
  Chunk part;
  std::array<Rows::Row, kChunkRuns / 2> rows;
  for (size_t i = 0; i < count; ++i) {
    rows[i] = full.rows.at(first + i);
    part.size += full.count(first + i);
  }
  part.rows.assign(std::span(rows).first(count));
  full.rows.erase(first, count);
  full.size -= part.size;
  chunks_.insert(at_head ? chunk : chunk + 1, std::move(part));
  if (chunk < last_chunk_) ++last_chunk_;
}

bool ItemIds::is_beyond_end(const ItemId& id) const {
  if (empty() || !id.is_pushed()) return false;
  const Rows& rows = (id.head ? chunks_[0] : chunks_.back()).rows;
  const Run end = Chunk::run_of(rows.usual_at(id.head ? 0 : rows.size() - 1));
  return end.head != id.head || end.stamp < id.stamp;
}

void ItemIds::push(const ItemId& id) {
  const size_t index = id.head ? 0 : chunks_.size() - 1;
  Chunk& chunk = chunks_[index];
  const size_t run = id.head ? 0 : chunk.rows.size();
  if (index < last_chunk_) ++before_last_;
  ++size_;
  ++chunk.size;
  chunk.insert(run, Run::of(id, 1));
  if (chunk.rows.size() > kChunkRuns) split(index, run);
}

void* ItemIds::push_to_chunk(void* chunk, const ItemId& id) {
  Rows rows(chunk);
  rows.insert(id.head ? 0 : rows.size(), Chunk::row_of(Run::of(id, 1)));
  return rows.release();
}

size_t ItemIds::insert(const ItemId& first, uint32_t count) {
  if (count == 1 && is_beyond_end(first)) {
    push(first);
    return first.head ? 0 : size_ - 1;
  }
  Run rest = Run::of(first, count);
  if (rest.head) rest.index += count - 1;
  std::optional<size_t> foremost;
  while (rest.count > 0) {
    const Place place = lower_place(rest.id(0));
    Run part = rest;
    if (rest.count > 1) {
      // An element that was inserted between them divides the run.
      Place next = place;
      if (const std::optional<ItemId> id = id_at(&next)) part.count = rest.count_before(*id);
      DYNO_CHECK(part.count > 0);
    }
    const size_t position = insert_at(place, part);
    foremost = foremost.value_or(position);
    rest = Run::of(rest.id(part.count), rest.count - part.count);
  }
  return foremost.value_or(0);
}

ItemIds::Inserted ItemIds::find_or_insert(const ItemId& id) {
  if (is_beyond_end(id)) {
    push(id);
    return {id.head ? 0 : size_ - 1, true};
  }
  const Place place = lower_place(id);
  if (const std::optional<size_t> position = find_at(place, id)) return {*position, false};
  return {insert_at(place, Run::of(id, 1)), true};
}

size_t ItemIds::insert_at(Place place, const Run& added) {
  const uint32_t count = added.count;
  if (empty()) chunks_.insert(0, {});
  Chunk& chunk = chunks_[place.chunk];
  size_t position = position_of(place);
  if (place.chunk < last_chunk_) before_last_ += count;
  size_ += count;
  chunk.size += count;
  if (extend(place, added)) return position;
  if (place.offset != 0) {
    Run run = chunk.run(place.run);
    Run rest = run;
    rest.index = rest.id(place.offset).index;
    rest.count -= place.offset;
    run.count = place.offset;
    chunk.set(place.run, run);
    chunk.insert(++place.run, rest);
  }
  chunk.insert(place.run, added);
  if (chunk.rows.size() > kChunkRuns) split(place.chunk, place.run);
  return position;
}

// Removes those of its elements [from, from + count) that a chunk has; `place` is the first.
// Returns their number.
size_t ItemIds::erase_in_chunk(const Place& place, size_t from, size_t count) {
  Chunk& chunk = chunks_[place.chunk];
  count = std::min(count, chunk.size - from);
  chunk.size -= count;
  size_t at = place.run;
  const size_t offset = place.offset;
  Run run = chunk.run(at);
  size_t left = count;
  if (offset != 0) {
    const size_t part = std::min<size_t>(left, run.count - offset);
    Run rest = run;
    run.count = static_cast<uint32_t>(offset);
    chunk.set(at++, run);
    left -= part;
    if (offset + part < rest.count) {
      // The elements are in the middle of a run.
      rest.index = rest.id(static_cast<uint32_t>(offset + part)).index;
      rest.count -= static_cast<uint32_t>(offset + part);
      chunk.insert(at, rest);
      return count;
    }
  }
  size_t whole = 0;
  while (left > 0 && left >= (run = chunk.run(at + whole)).count) {
    left -= run.count;
    ++whole;
  }
  if (left > 0) {
    run.index = run.id(static_cast<uint32_t>(left)).index;
    run.count -= static_cast<uint32_t>(left);
    chunk.set(at + whole, run);
  }
  if (whole > 0) chunk.rows.erase(at, whole);
  return count;
}

void ItemIds::erase(size_t position, size_t count) {
  DYNO_CHECK(position + count <= size_);
  while (count > 0) {
    Place place = locate(position);
    last_chunk_ = before_last_ = 0;
    size_t erased = erase_in_chunk(place, position - place.before_chunk, count);
    const size_t runs = chunks_[place.chunk].rows.size();
    if (runs == 0) chunks_.erase(place.chunk);
    // Erasing from the middle of a run makes two.
    if (runs > kChunkRuns) split(place.chunk, place.run);
    if (place.chunk + 1 < chunks_.size()) {
      last_chunk_ = place.chunk;
      before_last_ = place.before_chunk;
    }
    size_ -= erased;
    count -= erased;
  }
  if (size_ == 0) clear();
}

void ItemIds::clear() {
  chunks_ = {};
  size_ = last_chunk_ = before_last_ = 0;
}

size_t ItemIds::memory_bytes() const {
  size_t bytes = chunks_.capacity() * sizeof(chunks_[0]);
  for (const Chunk& chunk : chunks_) bytes += chunk.rows.memory_bytes();
  return bytes;
}

std::optional<ItemId> id_between(const ItemId& left, const ItemId& right, Stamp stamp) {
  // Insertions often follow each other in one direction. Each then takes so little that there is
  // room for 2^18 of them, and any two of these leave room to be halved 36 times.
  constexpr int64_t kStep = int64_t{1} << 36;
  // Of two anchors the later one is safer from a deletion that has not arrived yet.
  ItemId id = (left.stamp > right.stamp ? left : right).anchor();
  const int64_t low = left.anchor() == id ? left.offset : -ItemId::kOffsetMax;
  const int64_t high = right.anchor() == id ? right.offset : ItemId::kOffsetMax;
  if (high - low < 2) return std::nullopt;
  int64_t step = std::min((high - low) / 2, kStep);
  // Two racks that insert at the same place should leave room between their elements.
  step -= static_cast<int64_t>(stamp * kGoldenRatio >> 24) % (step / 4 + 1);
  const bool is_first = left.is_pushed() && right.is_pushed();
  if (is_first && high - low > 4 * kStep) step += (high - low) / 2;
  id.offset = right.inserted > left.inserted ? high - step : low + step;
  id.inserted = stamp;
  // That is the place of the anchor, which was removed here.
  if (id.offset == 0) id.offset = high > 1 ? 1 : -1;
  if (id.offset <= low) return std::nullopt;
  return id;
}

}  // namespace dyno
