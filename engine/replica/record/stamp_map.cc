// SPDX-License-Identifier: Apache-2.0
#include "engine/replica/record/stamp_map.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "protocol/check.h"

namespace dyno {

template <size_t kNotes>
[[gnu::flatten]] uint64_t WordMap<kNotes>::find(uint64_t hash) const {
  const uint32_t i = index(hash);
  const Rows& rows = block(i);
  const size_t at = rows.find(tag(hash), kRest, rest(hash, i));
  return at == rows.size() ? 0 : word_of(rows.usual_at(at));
}

template <size_t kNotes>
[[gnu::flatten]] uint64_t WordMap<kNotes>::find(uint64_t hash, Notes* notes) const {
  if (size_ == 0) return 0;
  const uint32_t i = index(hash);
  const Rows& rows = block(i);
  const size_t at = rows.find(tag(hash), kRest, rest(hash, i));
  if (at == rows.size()) return 0;
  const Row row = rows.at(at);
  *notes = notes_of(row);
  return word_of(row);
}

template <size_t kNotes>
[[gnu::flatten]] std::pair<uint64_t, uint64_t> WordMap<kNotes>::find_first(
    const std::array<uint64_t, 3>& hashes) const {
  for (size_t from = 0, end = 0; from < hashes.size(); from = end) {
    const uint32_t i = index(hashes[from]);
    const uint8_t wanted = tag(hashes[from]);
    while (end < hashes.size() && index(hashes[end]) == i && tag(hashes[end]) == wanted) ++end;
    const Rows& rows = block(i);
    size_t best = end;
    size_t best_at = 0;
    for (size_t at = rows.next_tagged(wanted, 0); at < rows.size();
         at = rows.next_tagged(wanted, at + 1)) {
      const uint64_t found = rows.at(at, kRest);
      for (size_t each = from; each < best; ++each) {
        if (found != rest(hashes[each], i)) continue;
        best = each;
        best_at = at;
      }
    }
    if (best != end) return {hashes[best], word_of(rows.usual_at(best_at))};
  }
  return {0, 0};
}

template <size_t kNotes>
void WordMap<kNotes>::set(uint64_t hash, uint64_t word, const Notes& notes) {
  DYNO_CHECK(word != 0);
  const uint32_t i = index(hash);
  Rows& rows = block(i);
  const Row row = row_of(word, notes, rest(hash, i), tag(hash));
  const size_t at = rows.find(tag(hash), kRest, row[kRest]);
  if (at < rows.size()) return rows.set(at, row);
  rows.insert(at, row);
  ++size_;
  if (size_ > block_count_ * kBlockRows) split();
}

template <size_t kNotes>
void WordMap<kNotes>::erase(uint64_t hash) {
  if (size_ == 0) return;
  const uint32_t i = index(hash);
  Rows& rows = block(i);
  const size_t at = rows.find(tag(hash), kRest, rest(hash, i));
  if (at == rows.size()) return;
  // Rows have no order, so the last one takes its place.
  if (at + 1 < rows.size()) rows.set(at, rows.at(rows.size() - 1));
  rows.erase(rows.size() - 1, 1);
  if (--size_ == 0) return clear();
  if (block_count_ > 1 && size_ * 4 < block_count_ * kBlockRows) join();
}

template <size_t kNotes>
void WordMap<kNotes>::clear() {
  first_ = Rows();
  more_.reset();
  size_ = 0;
  block_count_ = 1;
}

template <size_t kNotes>
void WordMap<kNotes>::set_block_count(uint32_t count) {
  const uint32_t room = std::bit_ceil(count);
  if (room != std::bit_ceil(block_count_)) {
    std::unique_ptr<Rows[]> old = std::move(more_);
    if (room > 1) more_ = std::make_unique<Rows[]>(room - 1);
    for (uint32_t i = 1; i < std::min(count, block_count_); ++i)
      more_[i - 1] = std::move(old[i - 1]);
  }
  block_count_ = count;
}

template <size_t kNotes>
void WordMap<kNotes>::split() {
  const uint32_t low = block_count_ - (1U << level());
  const Rows rows = std::move(block(low));
  set_block_count(block_count_ + 1);
  // The lowest bit of the rest selects the part.
  std::vector<Row> parts[2];
  for (std::vector<Row>& part : parts) part.reserve(rows.size());
  for (size_t at = 0; at < rows.size(); ++at) {
    Row row = rows.at(at);
    parts[std::exchange(row[kRest], row[kRest] >> 1) & 1].push_back(row);
  }
  block(low).assign(parts[0]);
  block(block_count_ - 1).assign(parts[1]);
}

template <size_t kNotes>
void WordMap<kNotes>::join() {
  const uint32_t high = block_count_ - 1;
  const uint32_t low = high - std::bit_floor(high);
  std::vector<Row> all;
  for (uint32_t i : {low, high}) {
    const Rows rows = std::move(block(i));
    for (size_t at = 0; at < rows.size(); ++at) {
      Row row = rows.at(at);
      row[kRest] = row[kRest] << 1 | (i == high ? 1 : 0);
      all.push_back(row);
    }
  }
  set_block_count(high);
  block(low).assign(all);
}

template <size_t kNotes>
size_t WordMap<kNotes>::memory_bytes() const {
  size_t bytes = more_ == nullptr ? 0 : (std::bit_ceil(block_count_) - 1) * sizeof(Rows);
  for (uint32_t i = 0; i < block_count_; ++i) bytes += block(i).memory_bytes();
  return bytes;
}

template class WordMap<0>;
template class WordMap<8>;

}  // namespace dyno
