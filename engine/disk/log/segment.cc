// SPDX-License-Identifier: Apache-2.0
#include "engine/disk/log/segment.h"

#include <bit>
#include <cstring>

#define XXH_INLINE_ALL
#include <xxhash.h>

namespace dyno {
namespace {

struct [[gnu::packed]] PackedHead {
  char magic;
  uint64_t size;
  uint64_t synced;
  uint32_t checksum;
  uint32_t head_checksum;
};
static_assert(sizeof(PackedHead) == RecordHead::kBytes);
static_assert(std::endian::native == std::endian::little);

uint32_t checksum_at(const PackedHead& head, SegmentPlace place) {
  const uint64_t seed = std::rotl(place.segment, 32) ^ place.offset;
  return static_cast<uint32_t>(
      XXH3_64bits_withSeed(&head, offsetof(PackedHead, head_checksum), seed));
}

}  // namespace

RecordHead RecordHead::of(std::span<const std::string_view> payload, uint64_t synced) {
  RecordHead head{.synced = synced};
  XXH3_state_t state;
  XXH3_INITSTATE(&state);
  XXH3_64bits_reset(&state);
  for (const std::string_view part : payload) {
    XXH3_64bits_update(&state, part.data(), part.size());
    head.size += part.size();
  }
  head.checksum = static_cast<uint32_t>(XXH3_64bits_digest(&state));
  return head;
}

std::optional<RecordHead> RecordHead::read(std::string_view bytes, SegmentPlace place) {
  if (bytes.size() < kBytes || bytes.front() != kMagic) return std::nullopt;
  PackedHead head;
  std::memcpy(&head, bytes.data(), kBytes);
  if (head.head_checksum != checksum_at(head, place)) return std::nullopt;
  return RecordHead{head.size, head.synced, head.checksum};
}

std::array<char, RecordHead::kBytes> RecordHead::bytes_at(SegmentPlace place) const {
  PackedHead head{kMagic, size, synced, checksum, 0};
  head.head_checksum = checksum_at(head, place);
  return std::bit_cast<std::array<char, kBytes>>(head);
}

bool RecordHead::matches(std::string_view payload) const {
  return payload.size() == size &&
         static_cast<uint32_t>(XXH3_64bits(payload.data(), payload.size())) == checksum;
}

}  // namespace dyno
