// SPDX-License-Identifier: Apache-2.0
//
// Digests: 128 bits that stand for what a slot holds, which replicas compare instead of the data.
//
// A digest is the sum of a keyed hash over (key, element, stamp) of every live element. So a write
// costs one subtraction and one addition, whatever the size of the slot, and the order in which
// writes arrive does not matter. It covers stamps, not values: equal stamps mean equal values.
// Removed elements have no part in it, so it does not matter when the tombstones of a removal are
// collected. The hash is keyed with a secret of the cluster, which follows from its name and its
// hash seed. A client that knows both can find names with equal hashes: nothing may rely on these
// to tell names apart.
#pragma once

#include <cstdint>
#include <string_view>

#include "engine/replica/delta/stamp.h"

namespace dyno {

struct ItemId;

struct Digest {
  uint64_t low = 0;
  uint64_t high = 0;

  Digest& operator+=(Digest other) {
    low += other.low;
    high += other.high;
    return *this;
  }
  Digest& operator-=(Digest other) {
    low -= other.low;
    high -= other.high;
    return *this;
  }
  friend Digest operator+(Digest a, Digest b) { return a += b; }
  friend Digest operator-(Digest a, Digest b) { return a -= b; }
  friend bool operator==(const Digest&, const Digest&) = default;
};

// A keyed hash. That of the digests is the same on all nodes.
class DigestHash {
 public:
  // Stand for parts of a key that are not elements, among the hashes of elements.
  static constexpr uint64_t kDeadlinePart = 0x646561646c696e65;
  static constexpr uint64_t kSketchPart = 0x736b657463686573;

  explicit DigestHash(uint64_t secret) : secret_(secret), empty_(bytes("", ~secret)) {}
  [[nodiscard]] uint64_t secret() const { return secret_; }

  // The hash of a key in a database. The database must not go into the seed: XXH3 only XORs that
  // into a short name, so similar names in neighbouring databases would have equal hashes.
  [[nodiscard]] uint64_t key(int db, std::string_view name) const {
    return bytes(name, secret_ + 1) ^ (static_cast<uint64_t>(db) * kDatabaseFactor);
  }
  // The hash of an element of a collection. The empty element stands for a whole string.
  [[nodiscard]] uint64_t element(std::string_view element) const {
    return element.empty() ? empty_ : bytes(element, ~secret_);
  }
  // The hash of a list's element.
  [[nodiscard]] uint64_t item(const ItemId& id) const;
  // Stands for "the element has this stamp". `detail` is anything else that must be equal.
  [[nodiscard]] Digest term(uint64_t key, uint64_t element, Stamp stamp, uint64_t detail = 0) const;

 private:
  static constexpr uint64_t kDatabaseFactor = 0x9e3779b97f4a7c15;

  [[nodiscard]] static uint64_t bytes(std::string_view text, uint64_t seed);

  uint64_t secret_;
  uint64_t empty_;  // The hash of the empty element.
};

}  // namespace dyno
