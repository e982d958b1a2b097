// SPDX-License-Identifier: Apache-2.0
//
// Inlined for an input of known size, XXH3 takes half as many instructions as in the library.
#include "engine/replica/record/slot_digest.h"

#include "engine/replica/delta/delta.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

namespace dyno {

[[gnu::flatten]] uint64_t DigestHash::item(const ItemId& id) const {
  const uint64_t words[] = {id.stamp, uint64_t{id.index} << 1 | (id.head ? 1 : 0)};
  const uint64_t anchor = XXH3_64bits_withSeed(words, sizeof(words), ~secret_);
  return id.is_pushed() ? anchor : term(anchor, static_cast<uint64_t>(id.offset), id.inserted).low;
}

[[gnu::flatten]] Digest DigestHash::term(uint64_t key, uint64_t element, Stamp stamp,
                                         uint64_t detail) const {
  const uint64_t words[] = {key, element, stamp, detail};
  const XXH128_hash_t hash = XXH3_128bits_withSeed(words, sizeof(words), secret_);
  return {hash.low64, hash.high64};
}

uint64_t DigestHash::bytes(std::string_view text, uint64_t seed) {
  return XXH3_64bits_withSeed(text.data(), text.size(), seed);
}

}  // namespace dyno
