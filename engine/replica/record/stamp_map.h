// SPDX-License-Identifier: Apache-2.0
//
// A map from hashes to stamps or other words: the stamps of a collection's elements, the records of
// a slot's keys. The lower kHashBits of a hash identify what was hashed. Hashes of names are
// keyed with a secret of the process (Replica::key_hash()), so nobody can choose them, and the odds
// that two of a million collide are one in 140,000.
//
//   map   := block*       the lowest bits of the hash select the block
//   block := row*         the word split like a stamp, its notes, and the rest of the hash, whose
//                         highest byte is the row's tag; see packed_rows.h
//
// Linear hashing (Litwin 1980): the map grows and shrinks by splitting or joining one block at a
// time, without pauses. A stamp takes about ten bytes.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "engine/replica/delta/stamp.h"
#include "engine/replica/record/packed_rows.h"

namespace dyno {

// Not thread-safe. A word is never 0. It has `kNotes` further numbers of at most kNoteBits, which
// take no room in blocks where they are all 0.
template <size_t kNotes>
class WordMap {
 public:
  static constexpr unsigned kHashBits = 56;
  static constexpr unsigned kNoteBits = kColumnBitsMax;
  using Notes = std::array<uint64_t, kNotes>;

  WordMap() = default;
  WordMap(WordMap&& other) noexcept { *this = std::move(other); }
  WordMap& operator=(WordMap&& other) noexcept {
    first_ = std::move(other.first_);
    more_ = std::move(other.more_);
    size_ = std::exchange(other.size_, 0);
    block_count_ = std::exchange(other.block_count_, 1);
    other.clear();
    return *this;
  }

  // A map of one block can be handed over as one word; release_block() leaves it empty.
  [[nodiscard]] bool is_one_block() const { return block_count_ == 1; }
  [[nodiscard]] void* release_block() {
    size_ = 0;
    return first_.release();
  }
  explicit WordMap(void* block) : first_(block) { size_ = static_cast<uint32_t>(first_.size()); }

  [[nodiscard]] size_t size() const { return size_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }
  // 0 if there is none.
  [[nodiscard]] uint64_t find(uint64_t hash) const;
  // The same; sets `notes` if there is a word.
  [[nodiscard]] uint64_t find(uint64_t hash, Notes* notes) const;
  // The first of the hashes that has a word, and that word; {0, 0} if none has. Hashes that differ
  // only in their middle bits cost as much as one.
  [[nodiscard]] std::pair<uint64_t, uint64_t> find_first(
      const std::array<uint64_t, 3>& hashes) const;
  // Prefetch what find() reads: first the block's address, then its lines. Always inlined: see
  // table.h.
  [[gnu::always_inline]] void prefetch(uint64_t hash) const {
    if (block_count_ > 1) __builtin_prefetch(&block(index(hash)));
  }
  [[gnu::always_inline]] void prefetch_block(uint64_t hash) const { block(index(hash)).prefetch(); }
  void set(uint64_t hash, uint64_t word, const Notes& notes = {});
  // Does nothing if there is none.
  void erase(uint64_t hash);
  void clear();
  [[nodiscard]] size_t memory_bytes() const;

  // Calls visit(hash, word) for all, in no particular order, with the lower kHashBits of the hash.
  template <class Visit>
  void for_each(Visit&& visit) const {
    for (uint32_t i = 0; i < block_count_; ++i) {
      const Rows& rows = block(i);
      for (size_t at = 0; at < rows.size(); ++at) {
        const Row row = rows.usual_at(at);
        visit(hash_of(row, i), word_of(row));
      }
    }
  }

  // Calls visit(word) for a few words, from a cursor that begins and ends as 0. Returns the next
  // cursor. The map may change between calls: a word that stays is visited at least once, since the
  // cursor counts from its highest bit down, and so the halves of a block are next to each other.
  template <class Visit>
  [[nodiscard]] uint32_t scan(uint32_t cursor, Visit&& visit) const {
    const uint32_t i = index(cursor);
    const Rows& rows = block(i);
    for (size_t at = 0; at < rows.size(); ++at) visit(word_of(rows.usual_at(at)));
    const uint32_t bit = std::bit_floor(~i & ((1U << known_bits(i)) - 1));
    return bit == 0 ? 0 : (i & (bit - 1)) | bit;
  }

  // Whether is_wanted(word, notes) holds for any.
  template <class IsWanted>
  [[nodiscard]] bool has_any(IsWanted&& is_wanted) const {
    for (uint32_t i = 0; i < block_count_; ++i) {
      const Rows& rows = block(i);
      for (size_t at = 0; at < rows.size(); ++at) {
        const Row row = rows.at(at);
        if (is_wanted(word_of(row), notes_of(row))) return true;
      }
    }
    return false;
  }

  // Moves a few blocks, from `first` on, out of thin spans (memory.h). Returns the next block, or 0
  // at the end.
  uint32_t leave_thin_spans(uint32_t first) {
    const uint32_t end = std::min(first + kMovedBlocks, block_count_);
    for (uint32_t i = first; i < end; ++i) block(i).leave_thin_span();
    return end < block_count_ ? end : 0;
  }
  // The same, and replaces each of their words that has neither a rack nor the highest bit by
  // move(hash, word).
  template <class Move>
  uint32_t leave_thin_spans(uint32_t first, Move&& move) {
    for (uint32_t i = first; i < block_count_ && i - first < kMovedBlocks; ++i) {
      Rows& rows = block(i);
      for (size_t at = 0; at < rows.size(); ++at) {
        if (rows.at(at, kRackAndTop) != 0) continue;
        const Row row = rows.at(at);
        const uint64_t word = word_of(row);
        const uint64_t moved = move(hash_of(row, i), word);
        if (moved != word) rows.set(at, row_of(moved, notes_of(row), row[kRest], row[kTag]));
      }
    }
    return leave_thin_spans(first);
  }

 private:
  static constexpr uint32_t kMovedBlocks = 3;
  // Average rows per block.
  static constexpr size_t kBlockRows = 20;

  // The highest bit of a word is 0 in every stamp, and takes no room above the rack. Keys have it
  // whenever they have a deadline (inline_record.h): below the rack it takes one bit, not eight.
  enum Column : size_t {
    kMs,
    kRest,
    kLogical,
    kRackAndTop,
    kFirstNote,
    kTag = kFirstNote + kNotes
  };
  static constexpr unsigned kTagShift = kHashBits - 8;
  static constexpr uint64_t kTop = uint64_t{1} << 63;
  static constexpr uint64_t kRackMask = (1U << kStampRackBits) - 1;
  static constexpr unsigned kRackShift = kNotes == 0 ? 0 : 1;
  static constexpr unsigned kTopShift = kNotes == 0 ? kStampRackBits : 0;
  // Words without a rack are no stamps, and far smaller.
  using Rows = PackedRows<kTag + 1, RowLayout::kTagged, kNotes, kRackAndTop>;
  using Row = typename Rows::Row;

  [[nodiscard]] static uint64_t word_of(const Row& row) {
    return row[kMs] << kStampMsShift | row[kLogical] << kStampRackBits |
           (row[kRackAndTop] >> kRackShift & kRackMask) | row[kRackAndTop] >> kTopShift << 63;
  }
  [[nodiscard]] static Notes notes_of(const Row& row) {
    Notes notes;
    std::copy_n(row.begin() + kFirstNote, kNotes, notes.begin());
    return notes;
  }
  [[nodiscard]] static Row row_of(uint64_t word, const Notes& notes, uint64_t rest, uint64_t tag) {
    Row row{(word & ~kTop) >> kStampMsShift, rest, stamp_logical(word),
            (word & kRackMask) << kRackShift | word >> 63 << kTopShift};
    std::copy_n(notes.begin(), kNotes, row.begin() + kFirstNote);
    row[kTag] = tag;
    return row;
  }
  [[nodiscard]] const Rows& block(uint32_t i) const { return i == 0 ? first_ : more_[i - 1]; }
  [[nodiscard]] Rows& block(uint32_t i) { return i == 0 ? first_ : more_[i - 1]; }
  // The number of hash bits that select a block; one more for blocks that were already split at
  // this level (known_bits()).
  [[nodiscard]] uint32_t level() const {
    return static_cast<uint32_t>(std::bit_width(block_count_)) - 1;
  }
  [[nodiscard]] uint32_t index(uint64_t hash) const {
    auto i = static_cast<uint32_t>(hash & ((uint64_t{2} << level()) - 1));
    return i < block_count_ ? i : i - (1U << level());
  }
  [[nodiscard]] uint32_t known_bits(uint32_t i) const {
    const uint32_t whole = 1U << level();
    return level() + (i >= whole || i < block_count_ - whole ? 1 : 0);
  }
  [[nodiscard]] uint64_t rest(uint64_t hash, uint32_t i) const {
    return (hash & ((uint64_t{1} << kTagShift) - 1)) >> known_bits(i);
  }
  [[nodiscard]] uint64_t hash_of(const Row& row, uint32_t i) const {
    const uint64_t lowest = i % (uint64_t{1} << known_bits(i));
    return row[kTag] << kTagShift | row[kRest] << known_bits(i) | lowest;
  }
  [[nodiscard]] static uint8_t tag(uint64_t hash) {
    return static_cast<uint8_t>(hash >> kTagShift);
  }
  void split();
  void join();
  void set_block_count(uint32_t count);

  Rows first_;
  std::unique_ptr<Rows[]> more_;  // Room for a power of two, together with the first.
  uint32_t size_ = 0;
  uint32_t block_count_ = 1;
};

using StampMap = WordMap<0>;
// A slot's keys: see inline_record.h for the notes.
using KeyMap = WordMap<8>;

}  // namespace dyno
