// SPDX-License-Identifier: Apache-2.0
//
// The stamps of the elements of a hash, set or sorted set, as its record keeps them. Elements that
// were written together are *unlisted*: they have the record's base. The others are listed in its
// map, under 16, 32 or all 56 bits of their hashes.
//
// Few bits suffice because only elements that exist are looked up. Always true: the longest of an
// element's three keys that is in the map is its own, and none of an unlisted element's is. So a
// new element gets a short key only if none of its keys is taken, and it is known to differ from
// all unlisted elements. The record knows of those:
//
//   unlisted := 0 .. 54     how many there are
//             | 55          there are more, or have been
//             | 56 .. 255   there is one, and this number follows from its shortest key
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>

#include "engine/replica/record/key_record.h"

namespace dyno {

// A view of the record. Elements are given by Replica::element_hash().
class ElementStamps {
 public:
  explicit ElementStamps(KeyRecord& record)
      : listed_(record.stamps), base_(record.base), unlisted_(record.unlisted) {}

  // REQUIRES: the element does not exist.
  void add(uint64_t hash, Stamp stamp);
  // Means nothing unless it exists.
  [[nodiscard]] Stamp get(uint64_t hash) const;
  // REQUIRES, for these two: it exists.
  void change(uint64_t hash, Stamp stamp);
  void erase(uint64_t hash);
  void clear();

  // The number of elements; more than 54 may be too low.
  [[nodiscard]] size_t count() const;
  // New elements are listed under their whole hashes, because several are unlisted.
  [[nodiscard]] bool needs_whole_hashes() const;
  // Begins anew with these elements, and lists all but one.
  void relist(std::span<const std::pair<uint64_t, Stamp>> elements);

 private:
  struct Row {
    uint64_t key = 0;
    Stamp stamp = 0;  // 0: none of the element's keys is in the map.
  };

  [[nodiscard]] Row find(uint64_t hash) const;
  void list(uint64_t hash, Stamp stamp);
  void count_unlisted(int change);
  void rebase(uint64_t hash, Stamp stamp);

  ListedStamps& listed_;
  Stamp& base_;
  uint8_t& unlisted_;
};

}  // namespace dyno
