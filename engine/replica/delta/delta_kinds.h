// SPDX-License-Identifier: Apache-2.0
//
// The rows of the grammar in delta.h as a table, shared by the writer, the reader and the text
// output of deltas, and the numbers of the format.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string_view>

#include "engine/replica/delta/delta.h"
#include "engine/replica/delta/part.h"
#include "protocol/check.h"
#include "protocol/token.h"

namespace dyno {

static_assert(std::endian::native == std::endian::little, "fixed-size numbers are copied as is");

inline constexpr uint16_t kFrameMagic = 0x44f1;
inline constexpr uint8_t kFrameVersion = 1;
inline constexpr size_t kFactBytesMin = 2;
inline constexpr size_t kVarintBytesMax = 10;

// Bits of the side of an item.
inline constexpr uint8_t kSideHead = 1;
inline constexpr uint8_t kSideInserted = 2;

// Parts of a fact in the order in which they follow its age.
enum Part : uint16_t {
  kPartType = 1,
  kPartPrev = 2,
  kPartItem = 4,
  kPartElement = 8,
  kPartDeadline = 16,
  kPartOffset = 32,
  kPartValue = 64,
  kPartScore = 128,
  kPartCount = 256,
  kPartSum = 512,
  kPartBorn = 1024,  // After kPartPrev.
};

struct KindRow {
  std::string_view name;
  uint16_t parts;
};
inline constexpr KindRow kFactKinds[] = {
    {},
    {"clear", 0},
    {"deadline", kPartDeadline},
    {"value", kPartPrev | kPartValue},
    {"patch", kPartPrev | kPartOffset | kPartValue},
    {"registers", kPartPrev | kPartValue},
    {"total", kPartType | kPartElement | kPartSum},
    {"observed", kPartType | kPartElement | kPartSum},
    {"field", kPartPrev | kPartElement | kPartValue},
    {"field-gone", kPartElement},
    {"field-deadline", kPartElement | kPartDeadline},
    {"member", kPartElement},
    {"member-gone", kPartElement},
    {"score", kPartPrev | kPartElement | kPartScore},
    {"score-gone", kPartElement},
    {"item", kPartItem | kPartValue},
    {"item-gone", kPartItem | kPartCount},
    {"type", kPartType},
    {"other-type", 0},
    {"flush", 0},
    {"part", kPartPrev | kPartElement | kPartValue},
    {"part-gone", kPartElement},
    {"typed-part", kPartType | kPartPrev | kPartBorn | kPartElement | kPartValue},
    {"typed-part-gone", kPartType | kPartElement},
};
inline constexpr uint8_t kFactKindLast = std::size(kFactKinds) - 1;
static_assert(kFactKindLast == static_cast<uint8_t>(FactKind::kPartGone));

// Further kinds in a frame, which are read as variants of those above.
inline constexpr uint8_t kBlessedDeadlineCode = 24;
inline constexpr uint8_t kMemberDeadlineCode = 25;

[[nodiscard]] inline uint8_t code_of(const Fact& fact) {
  if (fact.kind == FactKind::kDeadline && fact.is_blessed) return kBlessedDeadlineCode;
  if (fact.kind == FactKind::kFieldDeadline && fact.type == Type::kSet) return kMemberDeadlineCode;
  return static_cast<uint8_t>(fact.kind);
}

[[nodiscard]] inline const KindRow& row_of(FactKind kind) {
  const auto index = static_cast<uint8_t>(kind);
  DYNO_CHECK(index >= 1 && index <= kFactKindLast);
  return kFactKinds[index];
}

[[nodiscard]] inline bool is_removal(FactKind kind) {
  return kind == FactKind::kFieldGone || kind == FactKind::kMemberGone ||
         kind == FactKind::kScoreGone || kind == FactKind::kItemGone ||
         kind == FactKind::kStreamPartGone || kind == FactKind::kPartGone;
}

[[nodiscard]] inline bool is_of_item(const Fact& fact) {
  return fact.kind == FactKind::kItem || fact.kind == FactKind::kItemGone;
}

[[nodiscard]] inline bool is_of_stream(const Fact& fact) {
  return fact.kind == FactKind::kStreamPart || fact.kind == FactKind::kStreamPartGone;
}

[[nodiscard]] inline bool is_part(const Fact& fact) {
  return fact.kind >= FactKind::kStreamPart;
}

// Between facts and parts. Streams have kinds of their own, which name no type.
[[nodiscard]] inline Type type_of_part(const Fact& fact) {
  return is_of_stream(fact) ? Type::kStream : fact.type;
}

[[nodiscard]] inline KeyPart as_part(const Fact& fact) {
  return {fact.element, fact.value, fact.stamp, fact.item.stamp, fact.prev, is_removal(fact.kind)};
}

[[nodiscard]] inline Fact as_fact(Type type, const KeyPart& part) {
  DYNO_CHECK(part.born <= part.stamp);
  const bool is_stream = type == Type::kStream;
  Fact fact{.type = is_stream ? Type{} : type, .stamp = part.stamp, .element = part.name};
  if (part.is_gone) {
    fact.kind = is_stream ? FactKind::kStreamPartGone : FactKind::kPartGone;
    return fact;
  }
  fact.kind = is_stream ? FactKind::kStreamPart : FactKind::kPart;
  fact.prev = part.prev;
  fact.value = part.value;
  fact.item.stamp = part.born;
  return fact;
}

// The stamp as of which a fact gives its key a type, and which a floor is compared with. Changing
// an item, or inserting beside it, says no more than pushing it did: otherwise that would win over
// another type, and yet be gone with the item. The same goes for a part that names its birth.
[[nodiscard]] inline Stamp birth_of(const Fact& fact) {
  const bool has_birth = is_of_item(fact) || (fact.kind == FactKind::kPart && fact.item.stamp != 0);
  return has_birth ? fact.item.stamp : fact.stamp;
}

// Low half of the XXH3 of a frame's body.
[[nodiscard]] uint32_t frame_checksum(std::string_view body);

}  // namespace dyno
