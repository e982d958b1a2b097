// SPDX-License-Identifier: Apache-2.0
//
// Where a key lives: its token (32 bits, the ring's coordinate) and its slot (the token's top 14
// bits, the unit of locking, scanning, expiring and repair).
//
// Only the part of a key inside its first {...} is hashed, unless it is empty, so that keys with
// the same hash tag share a slot. A key without a tag may belong to a key group (key_group.h),
// whose name then is its tag. A ring chooses one of four hashes, permanently:
//
//   kXxh3    token := upper half of XXH3 (64 bits, seeded with the ring's hash_seed)
//   kCrc16   token := slot:14 0:18, the slot that the key has in a Redis Cluster: CRC16 (XMODEM)
//            modulo 16384
//   kMurmur  token := the one that Dynomite gives the key: MurmurHash2 (Appleby 2008), seeded with
//            0xdeadbeef times the length
//   kDynomite  the same, with Dynomite's hash tags: the rule names their two characters, or has
//            none, and an empty tag is hashed as empty
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/database.h"

namespace dyno {

#ifdef DYNO_FEW_SLOTS
// Tests that make new engines for each input or seed would spend their time on empty slots.
inline constexpr uint32_t kSlotBits = 6;
#else
inline constexpr uint32_t kSlotBits = 14;
#endif
inline constexpr uint32_t kSlotCount = 1u << kSlotBits;

using Token = uint32_t;
using SlotIndex = uint16_t;

inline constexpr Token kTokensPerSlot = Token{1} << (32 - kSlotBits);

// Sent in Hello.
enum class TokenHash : uint8_t { kXxh3 = 0, kCrc16 = 1, kMurmur = 2, kDynomite = 3 };

// How a ring hashes its keys.
struct HashRule {
  // Implicit: a plain seed means XXH3 with that seed.
  HashRule(uint64_t seed_of_ring, TokenHash of_tokens = TokenHash::kXxh3)
      : seed(seed_of_ring), tokens(of_tokens) {}

  uint64_t seed;
  TokenHash tokens;
  std::vector<std::string> groups;  // Patterns of key groups; the first that matches counts.
  std::string tag_marks;            // Of kDynomite: what opens and what closes a tag, or nothing.

  friend bool operator==(const HashRule&, const HashRule&) = default;
};

// What the key's first pair of braces holds, or else all of it.
[[nodiscard]] std::string_view hash_tag(std::string_view key);
// The same by the tags of this rule.
[[nodiscard]] std::string_view hash_tag(std::string_view key, const HashRule& rule);
// The beginning of the key that names its group; empty if it has a tag, or is in no group.
[[nodiscard]] std::string_view key_group_of(std::string_view key, const HashRule& rule);
// The seed, changed by any groups and tag marks: nodes whose rules differ refuse each other.
[[nodiscard]] uint64_t announced_seed(const HashRule& rule);

[[nodiscard]] Token token_of(std::string_view key, const HashRule& rule);

[[nodiscard]] constexpr SlotIndex slot_of(Token token) {
  return static_cast<SlotIndex>(token / kTokensPerSlot);
}
[[nodiscard]] constexpr Token first_token_of(uint32_t slot) {
  return slot * kTokensPerSlot;
}
[[nodiscard]] constexpr Token last_token_of(uint32_t slot) {
  return first_token_of(slot) + (kTokensPerSlot - 1);
}

// Computed once for each key of a command.
struct KeyHash {
  Token token;
  // The key's position inside its slot: the lower half of the XXH3 of the whole key, so that keys
  // with the same hash tag spread.
  uint32_t inner;

  [[nodiscard]] SlotIndex slot() const { return slot_of(token); }
};

[[nodiscard]] KeyHash hash_key(std::string_view key, const HashRule& rule);

}  // namespace dyno
