// SPDX-License-Identifier: Apache-2.0
//
// A compact encoding for the stamps of one key: most of them equal one of two reference stamps, and
// the rest are slightly older than the latest one.
//
//   code  := none | as latest | as near | its own
//   bytes := distance:varint [u8] [u8]                  only for `its own`
//   distance := has_rack:1 has_high:1 logical:6 ms      low bits first
//
// ms is the time before latest. Rack and logical counter are XORed with those of latest, and their
// bytes follow unless they are 0: the rack, then the higher bits of the counter.
#pragma once

#include <cstdint>

#include "engine/keyspace/entry.h"
#include "engine/replica/delta/stamp.h"

namespace dyno {

struct StampCode {
  enum Code : uint32_t { kNone, kAsLatest, kAsNear, kOwn };
  static constexpr unsigned kBits = 2;
  static constexpr uint32_t kMask = (1U << kBits) - 1;

  static constexpr uint32_t kHasRack = 1;
  static constexpr uint32_t kHasHigh = 2;
  static constexpr unsigned kFlagBits = 2;
  static constexpr unsigned kLowBits = kStampLogicalBits - 8;
  static constexpr uint32_t kLowMask = (1U << kLowBits) - 1;
  static constexpr uint64_t kMsMask = UINT64_MAX >> kStampMsShift;

  Stamp latest = 0;
  Stamp near = 0;

  [[nodiscard]] Code of(Stamp stamp) const {
    if (stamp == 0) return kNone;
    if (stamp == latest) return kAsLatest;
    return stamp == near ? kAsNear : kOwn;
  }
  [[nodiscard]] uint8_t* write(uint8_t* at, Stamp stamp) const {
    return of(stamp) == kOwn ? write_distance(at, stamp) : at;
  }
  // Writes any stamp as `its own`.
  [[nodiscard]] uint8_t* write_distance(uint8_t* at, Stamp stamp) const {
    const uint64_t ms = ((latest >> kStampMsShift) - (stamp >> kStampMsShift)) & kMsMask;
    const uint8_t rack = stamp_rack(latest ^ stamp);
    const uint32_t logical = stamp_logical(latest ^ stamp);
    const auto high = static_cast<uint8_t>(logical >> kLowBits);
    const uint32_t flags = (rack != 0 ? kHasRack : 0) | (high != 0 ? kHasHigh : 0);
    at = write_varint(at, (ms << kLowBits | (logical & kLowMask)) << kFlagBits | flags);
    if (rack != 0) *at++ = rack;
    if (high != 0) *at++ = high;
    return at;
  }
  // The lowest bits of `code` are what of() returned.
  [[nodiscard]] const uint8_t* read(const uint8_t* at, uint32_t code, Stamp* stamp) const {
    switch (code & kMask) {
      case kNone:
        *stamp = 0;
        return at;
      case kAsLatest:
        *stamp = latest;
        return at;
      case kAsNear:
        *stamp = near;
        return at;
      default:
        return read_distance(at, stamp);
    }
  }
  [[nodiscard]] const uint8_t* read_distance(const uint8_t* at, Stamp* stamp) const {
    uint64_t distance;
    at = read_varint(at, &distance);
    const uint64_t rack = (distance & kHasRack) != 0 ? *at++ : 0;
    const uint64_t high = (distance & kHasHigh) != 0 ? *at++ : 0;
    const uint64_t logical = high << kLowBits | (distance >> kFlagBits & kLowMask);
    const uint64_t ms = distance >> (kFlagBits + kLowBits);
    *stamp = (latest - (ms << kStampMsShift)) ^ (logical << kStampRackBits | rack);
    return at;
  }
  [[nodiscard]] static const uint8_t* skip_distance(const uint8_t* at) {
    Stamp unused;
    return StampCode{}.read_distance(at, &unused);
  }
};

}  // namespace dyno
