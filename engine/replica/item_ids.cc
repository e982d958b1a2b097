// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/item_ids.h"

#include <algorithm>
#include <array>
#include <span>
#include <tuple>

#include "protocol/check.h"

namespace dyno {
namespace {

// The last of `count` places for which is_after(place) is false; 0 if there is none. Lists change
// near their ends, so the search gallops from the likelier one.
size_t last_where_not(size_t count, bool from_front, auto is_after) {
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

void* ItemIds::release_chunk() {
  void* chunk = chunks_[0].rows.release();
  clear();
  return chunk;
}

ItemIds::Run ItemIds::Chunk::run(size_t i) const {
  const Rows::Row row = rows.at(i);
  Stamp stamp = row[kMs] << kStampMsShift | row[kLogical] << kStampRackBits | row[kRack];
  return {stamp, static_cast<uint32_t>(row[kIndex]), static_cast<uint32_t>(row[kCountAndHead] >> 1),
          (row[kCountAndHead] & 1) != 0};
}

ItemIds::Rows::Row ItemIds::Chunk::row_of(const Run& run) {
  return {run.stamp >> kStampMsShift, stamp_logical(run.stamp), stamp_rack(run.stamp), run.index,
          uint64_t{run.count} << 1 | (run.head ? 1 : 0)};
}

size_t ItemIds::Chunk::last_not_after(const ItemId& id) const {
  return last_where_not(rows.size(), id.head,
                        [&](size_t i) { return comes_before(id, run(i).id(0)); });
}

size_t ItemIds::last_not_after(const ItemId& id) const {
  const auto is_after = [&](size_t i) { return comes_before(id, chunks_[i].run(0).id(0)); };
  if (last_chunk_ != 0 && !is_after(last_chunk_) && is_after(last_chunk_ + 1)) return last_chunk_;
  return last_where_not(chunks_.size(), id.head, is_after);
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
  Place place{0, 0, 0, 0};
  if (position * 2 < size_) {
    while (position >= place.before_chunk + chunks_[place.chunk].size) {
      place.before_chunk += chunks_[place.chunk++].size;
    }
  } else {
    place.chunk = chunks_.size() - 1;
    place.before_chunk = size_ - chunks_.back().size;
    while (position < place.before_chunk) place.before_chunk -= chunks_[--place.chunk].size;
  }
  std::tie(place.run, place.offset) = chunks_[place.chunk].locate(position - place.before_chunk);
  return place;
}

ItemIds::Place ItemIds::lower_place(const ItemId& id) const {
  if (empty() || (id.head && comes_before(id, chunks_[0].run(0).id(0)))) return {0, 0, 0};
  const size_t chunk = last_not_after(id);
  Place place{chunk, chunks_[chunk].last_not_after(id), 0};
  const Run run = chunks_[chunk].run(place.run);
  if (comes_before(id, run.id(0))) return place;
  // Within the run only the index differs, if the identity belongs to its command at all.
  uint32_t offset = run.count;
  if (run.stamp == id.stamp && run.head == id.head) {
    uint32_t distance = id.head ? run.index - id.index : id.index - run.index;
    offset = std::min<uint32_t>(distance, run.count);
  }
  place.offset = offset;
  if (offset == run.count) {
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

std::optional<size_t> ItemIds::find_at(Place place, const ItemId& id) const {
  if (empty()) return std::nullopt;
  if (place.run == chunks_[place.chunk].rows.size()) {
    if (++place.chunk == chunks_.size()) return std::nullopt;
    place.run = 0;
  }
  if (!(chunks_[place.chunk].run(place.run).id(place.offset) == id)) return std::nullopt;
  return position_of(place);
}

ItemIds::Range ItemIds::range(const ItemId& first, uint32_t count) const {
  ItemId last = first;
  last.index += count - 1;
  const auto end = find(first.head ? first : last);
  if (count == 1) return {end.value_or(0), end ? 1U : 0U};
  const size_t position = lower_bound(first.head ? last : first);
  return {position, (end ? *end + 1 : lower_bound(first.head ? first : last)) - position};
}

// Extends the run before the place, or the one at it, by an adjacent run. Returns false if neither
// fits.
bool ItemIds::extend(const Place& place, const Run& run) {
  Chunk& chunk = chunks_[place.chunk];
  if (place.offset != 0) return false;
  auto follows = [](const Run& before, const Run& after) {
    return before.stamp == after.stamp && before.head == after.head &&
           before.id(before.count).index == after.index;
  };
  if (place.run > 0) {
    Run before = chunk.run(place.run - 1);
    if (follows(before, run)) {
      before.count += run.count;
      chunk.set(place.run - 1, before);
      return true;
    }
  }
  if (place.run < chunk.rows.size()) {
    Run after = chunk.run(place.run);
    if (follows(run, after)) {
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

size_t ItemIds::insert(const ItemId& first, uint32_t count) {
  ItemId id = first;
  if (id.head) id.index += count - 1;
  return insert_at(lower_place(id), {id.stamp, id.index, count, id.head});
}

ItemIds::Inserted ItemIds::find_or_insert(const ItemId& id) {
  const Place place = lower_place(id);
  if (const std::optional<size_t> position = find_at(place, id)) return {*position, false};
  return {insert_at(place, {id.stamp, id.index, 1, id.head}), true};
}

size_t ItemIds::insert_at(Place place, const Run& added) {
  const ItemId id = added.id(0);
  const uint32_t count = added.count;
  if (empty()) chunks_.insert(0, {});
  Chunk& chunk = chunks_[place.chunk];
  if (place.chunk != 0 && place.chunk + 1 < chunks_.size()) {
    before_last_ = before(place.chunk);
    last_chunk_ = place.chunk;
  }
  size_t position = position_of(place);
  if (place.chunk < last_chunk_) before_last_ += count;
  size_ += count;
  chunk.size += count;
  if (extend(place, added)) return position;
  if (place.offset != 0) {
    // Any identity that sorts between two identities of a run belongs to the run.
    Run run = chunk.run(place.run);
    Run rest = run;
    DYNO_CHECK(rest.id(place.offset) == id || !(rest.id(0) == id));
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
  last_chunk_ = before_last_ = 0;
  while (count > 0) {
    Place place = locate(position);
    size_t erased = erase_in_chunk(place, position - place.before_chunk, count);
    if (chunks_[place.chunk].rows.empty()) chunks_.erase(place.chunk);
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

}  // namespace dyno
