// SPDX-License-Identifier: Apache-2.0
//
// The identities of a list's elements, in the order of the list and kept beside it. They map the
// position of an element, which differs between replicas, to its identity, which does not, and
// back.
//
//   ids   := chunk*, each of at most kChunkRuns runs; no chunk is empty
//   chunk := run*                            packed (packed_rows.h)
//   run   := stamp, index, count, head       elements that one command pushed and that are still
//                                            adjacent
//          | the same, offset, inserted      one element that was inserted
//
// Identities are in the order of comes_before(). Indexes ascend in a run at the tail side and
// descend in one at the head side. Access costs O(1) at the ends and near the last change or
// search, where LREM, a repair or a replica that lags goes on, and otherwise O(chunks).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "engine/replica/delta/delta.h"
#include "engine/replica/record/packed_rows.h"
#include "engine/replica/record/two_ended_vector.h"

namespace dyno {

// Not thread-safe.
class ItemIds {
 public:
  static constexpr size_t kChunkRuns = 128;

  ItemIds() = default;
  // REQUIRES: from 1 to kFewMax identities, in the order of the list.
  static constexpr size_t kFewMax = 8;
  explicit ItemIds(std::span<const ItemId> few);
  // Takes over what release_chunk() returned, with the size that the list had.
  ItemIds(void* chunk, size_t size);
  // One chunk can be handed over as one word; release_chunk() leaves this object empty.
  [[nodiscard]] bool is_one_chunk() const { return chunks_.size() == 1; }
  [[nodiscard]] void* release_chunk();

  [[nodiscard]] size_t size() const { return size_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }
  // About memory_bytes(), in O(1): all chunks but the first count like the middle one.
  [[nodiscard]] size_t estimated_bytes() const {
    if (empty()) return 0;
    const size_t count = chunks_.size();
    return chunks_.capacity() * sizeof(Chunk) + chunks_[0].rows.memory_bytes() +
           (count - 1) * chunks_[count / 2].rows.memory_bytes();
  }

  // Prefetch what a change at either end reads. The second follows what the first has fetched.
  [[gnu::always_inline]] void prefetch_chunks() const {
    if (empty()) return;
    __builtin_prefetch(&chunks_[0]);
    __builtin_prefetch(&chunks_.back());
  }
  [[gnu::always_inline]] void prefetch_ends() const {
    if (empty()) return;
    chunks_[0].rows.prefetch();
    if (chunks_.size() > 1) chunks_.back().rows.prefetch();
  }

  // The identity at a position less than size().
  [[nodiscard]] ItemId at(size_t position) const;
  // The position of the identity, if it is here.
  [[nodiscard]] std::optional<size_t> find(const ItemId& id) const;
  // The position where the identity is or would be.
  [[nodiscard]] size_t lower_bound(const ItemId& id) const;
  // The next functions take the `count` items of one command with indexes from that of `first` on.
  // Those that are here are adjacent, unless others were inserted between them.
  struct Range {
    size_t position = 0;
    size_t count = 0;
  };
  // Calls visit(Range) for the adjacent ones, the last first. So it may erase them.
  template <class Visit>
  void for_each_range(const ItemId& first, uint32_t count, Visit&& visit) const {
    const Range all = span(first, count);
    if (all.count == 0) return;
    if (count == 1) return visit(all);
    const std::vector<Range> ranges = pushed_in(all);
    std::for_each(ranges.rbegin(), ranges.rend(), visit);
  }
  // How many are here.
  [[nodiscard]] size_t count_of(const ItemId& first, uint32_t count) const;
  // Inserts them; none is here yet. Returns the position of the foremost.
  size_t insert(const ItemId& first, uint32_t count = 1);
  // Inserts a pushed one at its end of the list. REQUIRES: !empty(); it is later than all of
  // that side.
  void push(const ItemId& id);
  // The same for what release_chunk() returned, of fewer than kChunkRuns elements. It may move.
  [[nodiscard]] static void* push_to_chunk(void* chunk, const ItemId& id);
  // The position of the identity, after inserting it if it was not here.
  struct Inserted {
    size_t position = 0;
    bool is_new = false;
  };
  [[nodiscard]] Inserted find_or_insert(const ItemId& id);
  void erase(size_t position, size_t count);
  void clear();

  // Calls visit(ItemId first, uint32_t count) for the runs of `count` elements from `first` on;
  // `first` of a run at the head side is its largest index.
  template <class Visit>
  void for_each_run(size_t first, size_t count, Visit&& visit) const {
    if (count == 0) return;
    Place at = locate(first);
    while (count > 0) {
      const Run run = chunks_[at.chunk].run(at.run);
      uint32_t part = run.count - at.offset;
      if (part > count) part = static_cast<uint32_t>(count);
      visit(run.id(at.offset), part);
      count -= part;
      at.offset = 0;
      if (++at.run == chunks_[at.chunk].rows.size()) {
        at.run = 0;
        ++at.chunk;
      }
    }
  }
  [[nodiscard]] size_t memory_bytes() const;
  // Moves a few chunks, from `first` on, out of thin spans (memory.h). Returns the next chunk, or 0
  // at the end.
  uint32_t leave_thin_spans(uint32_t first);

 private:
  struct Run {
    Stamp stamp;
    uint32_t index;  // That of the run's first element in list order.
    uint32_t count;
    bool head;
    int64_t offset;
    Stamp inserted;

    [[nodiscard]] static Run of(const ItemId& id, uint32_t count) {
      return {id.stamp, id.index, count, id.head, id.offset, id.inserted};
    }
    [[nodiscard]] ItemId id(uint32_t nth) const {
      return {head, head ? index - nth : index + nth, stamp, offset, inserted};
    }
    [[nodiscard]] bool is_followed_by(const ItemId& next) const {
      return inserted == 0 && id(count) == next;
    }
    // How many of its elements come before an identity that is not before the first.
    [[nodiscard]] uint32_t count_before(const ItemId& id) const;
  };
  enum Column : size_t {
    kMs,
    kLogical,
    kRack,
    kIndex,
    kCountAndHead,
    kOffset,
    kInsertedMs,
    kInsertedRest,
    kColumnCount
  };
  using Rows = PackedRows<kColumnCount, RowLayout::kOrdered, kColumnCount - kOffset>;
  struct Chunk {
    Rows rows;
    size_t size = 0;  // Elements.

    [[nodiscard]] Run run(size_t i) const;
    [[nodiscard]] uint32_t count(size_t i) const {
      return static_cast<uint32_t>(rows.at(i, kCountAndHead) >> 1);
    }
    // Each run has one element, as in most queues.
    [[nodiscard]] bool has_only_singles() const { return size == rows.size(); }
    // The run that has the element at `position`, and the element's offset in it.
    [[nodiscard]] std::pair<size_t, uint32_t> locate(size_t position) const;
    void set(size_t i, const Run& run) { rows.set(i, row_of(run)); }
    void insert(size_t i, const Run& run) { rows.insert(i, row_of(run)); }
    [[nodiscard]] static Rows::Row row_of(const Run& run);
    [[nodiscard]] static Run run_of(const Rows::Row& row);
    // Whether the first element of a run comes after `id`.
    [[nodiscard]] bool is_after(size_t i, const ItemId& id) const;
    // The last run of which that is not so; 0 if there is none. `hint` may be any number.
    [[nodiscard]] size_t last_not_after(const ItemId& id, size_t hint) const;
  };
  // An element inside a run. The end is one run past the last run of the last chunk.
  struct Place {
    size_t chunk;
    size_t run;
    uint32_t offset;
    size_t before_chunk = 0;  // Elements in earlier chunks.
  };

  [[nodiscard]] Place locate(size_t position) const;
  // The last chunk whose first element does not come after `id`; 0 if none does.
  [[nodiscard]] size_t last_not_after(const ItemId& id) const;
  // The first element that does not come before `id`.
  [[nodiscard]] Place lower_place(const ItemId& id) const;
  // Elements in earlier chunks.
  [[nodiscard]] size_t before(size_t chunk) const;
  [[nodiscard]] size_t position_of(const Place& place) const;
  // `place` is the identity's lower_place().
  [[nodiscard]] std::optional<size_t> find_at(Place place, const ItemId& id) const;
  // The identity there; nothing at the end.
  [[nodiscard]] std::optional<ItemId> id_at(Place* place) const;
  // Where such items of one command lie, together with those that were inserted between them.
  [[nodiscard]] Range span(const ItemId& first, uint32_t count) const;
  [[nodiscard]] std::vector<Range> pushed_in(Range range) const;
  // Whether a push() may insert it.
  [[nodiscard]] bool is_beyond_end(const ItemId& id) const;
  size_t insert_at(Place place, const Run& added);
  bool extend(const Place& place, const Run& run);
  void split(size_t chunk, size_t added);
  size_t erase_in_chunk(const Place& place, size_t from, size_t count);

  TwoEndedVector<Chunk> chunks_;
  size_t size_ = 0;
  mutable size_t last_chunk_ = 0;   // Of the last change or search that was not at an end; 0: none.
  mutable size_t before_last_ = 0;  // Elements in earlier chunks.
  mutable size_t last_run_ = 0;     // Of the last search, in whatever chunk.
};

// An identity for an element between two neighbours; nothing if there is no room between them.
// REQUIRES: `stamp` is later than both, and is used for no other insertion.
[[nodiscard]] std::optional<ItemId> id_between(const ItemId& left, const ItemId& right,
                                               Stamp stamp);

}  // namespace dyno
