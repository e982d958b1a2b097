// SPDX-License-Identifier: Apache-2.0
//
// Stamps: when and where a write happened, in one number that orders all writes of a key.
//
//   stamp := milliseconds since 2024-01-01:42 logical:14 rack:8         high bits first
//
// A stamp is the time of a hybrid logical clock (Kulkarni, Demirbas et al. 2014) with the number of
// the rack that drew it. A key has one owner in each rack, so no two writes of a key share a stamp.
// Rack numbers are 1 to 255; the stamp 0 is older than every write and means "none".
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace dyno {

using Stamp = uint64_t;
// No clock gives this bit, which would mean a time after 2093.
inline constexpr Stamp kStampTopBit = Stamp{1} << 63;

inline constexpr int kStampRackBits = 8;
inline constexpr int kStampLogicalBits = 14;
inline constexpr int kStampMsShift = kStampRackBits + kStampLogicalBits;
// 2024-01-01T00:00:00Z in milliseconds of Unix time.
inline constexpr int64_t kStampEpochMs = 1704067200000;

[[nodiscard]] constexpr Stamp make_stamp(int64_t unix_ms, uint32_t logical, uint8_t rack) {
  auto ms = static_cast<uint64_t>(unix_ms < kStampEpochMs ? 0 : unix_ms - kStampEpochMs);
  return ms << kStampMsShift | static_cast<uint64_t>(logical) << kStampRackBits | rack;
}
[[nodiscard]] constexpr int64_t stamp_ms(Stamp stamp) {
  return static_cast<int64_t>(stamp >> kStampMsShift) + kStampEpochMs;
}
[[nodiscard]] constexpr uint32_t stamp_logical(Stamp stamp) {
  return stamp >> kStampRackBits & ((1U << kStampLogicalBits) - 1);
}
[[nodiscard]] constexpr uint8_t stamp_rack(Stamp stamp) {
  return static_cast<uint8_t>(stamp);
}
// A write is older than this stamp if and only if it was made before the millisecond.
[[nodiscard]] constexpr Stamp first_stamp_of(int64_t unix_ms) {
  return make_stamp(unix_ms, 0, 0);
}

// Raises `latest` to `stamp` unless it is already later. Returns the resulting value.
inline Stamp raise_to(std::atomic<Stamp>& latest, Stamp stamp) {
  Stamp before = latest.load();
  while (before < stamp && !latest.compare_exchange_weak(before, stamp)) {
  }
  return std::max(before, stamp);
}

// An actor is a process that counts: its rack and its incarnation, which is new whenever the key's
// owner in that rack starts with empty memory. A process that cannot prove that it knows everything
// its predecessor knew takes the next incarnation, because its totals could otherwise be smaller
// than those its peers hold for the same actor. Once it can, it counts as its rack's actor, which
// outlives processes and has a number in place of the incarnation (ring/membership/actor_lease.h).
//
//   actor := rack:8 incarnation:24
using Actor = uint32_t;

inline constexpr uint32_t kIncarnationMax = (1u << 24) - 1;

[[nodiscard]] constexpr Actor make_actor(uint8_t rack, uint32_t incarnation) {
  return static_cast<uint32_t>(rack) << 24 | (incarnation & kIncarnationMax);
}
[[nodiscard]] constexpr uint8_t actor_rack(Actor actor) {
  return static_cast<uint8_t>(actor >> 24);
}

// Draws the stamps of one node. They only grow, whatever the machine's clock does. Shared by all
// threads.
class HybridClock {
 public:
  // Stamps further ahead of this node's time are rejected: a stamp from the far future, once
  // adopted, would win over all writes everywhere until that time comes.
  static constexpr int64_t kLeadMaxMs = 500;

  explicit HybridClock(uint8_t rack) : rack_(rack) {}

  [[nodiscard]] uint8_t rack() const { return rack_; }

  // The stamp of a write that happens now; larger than every stamp drawn or seen before.
  [[nodiscard]] Stamp draw(int64_t unix_ms);

  // Takes note of a peer's stamp, so that this node draws only larger ones from then on. Returns
  // false and changes nothing if the stamp is too far ahead; the caller must then close the peer's
  // link.
  [[nodiscard]] bool observe(Stamp stamp, int64_t unix_ms);
  [[nodiscard]] static bool is_too_far_ahead(Stamp stamp, int64_t unix_ms) {
    return stamp_ms(stamp) > unix_ms + kLeadMaxMs;
  }

  // No stamp that a node accepts while its clock shows `clock` is later.
  [[nodiscard]] static Stamp furthest_ahead(Stamp clock) {
    return clock + (static_cast<Stamp>(kLeadMaxMs) << kStampMsShift);
  }

  // Makes every later stamp larger than this one, however far ahead it is.
  void advance_to(Stamp stamp) { raise_to(last_, stamp); }

  // Lets this node's time go on while the last stamp is ahead of the machine's, which may take
  // hours: otherwise it would stand still. Call at most ten times a second: then it goes slower
  // than the machine's time, which catches up. Returns how far it is ahead.
  int64_t run_on(int64_t unix_ms);

  // Largest stamp drawn or seen.
  [[nodiscard]] Stamp last() const { return last_.load(std::memory_order_acquire); }
  // This node's time as its replicas see it: the machine's time, or that of the last stamp if it is
  // ahead. Deadlines are judged by it, so that no write is stamped later than a deadline that its
  // writer considered still to come.
  // It is 0 if the stamps have strayed, so that no deadline counts as passed.
  [[nodiscard]] int64_t now_ms(int64_t unix_ms) const {
    return has_strayed() ? 0 : latest_ms(unix_ms);
  }
  // The time by which stamps age.
  [[nodiscard]] int64_t latest_ms(int64_t unix_ms) const {
    return std::max(unix_ms, stamp_ms(last()));
  }

  // For a node without a ring: its stamps have once been far ahead of the machine's time. Commands
  // go by the machine's time then, so a key may be newer than its deadline, and outlast it.
  // Merges and exports therefore leave expiry alone, and the Origin deletes such a key.
  void set_strayed(bool is_so) { has_strayed_.store(is_so); }
  [[nodiscard]] bool has_strayed() const { return has_strayed_.load(std::memory_order_relaxed); }

 private:
  const uint8_t rack_;
  std::atomic<bool> has_strayed_{false};
  std::atomic<Stamp> last_{0};
};

}  // namespace dyno
