// SPDX-License-Identifier: Apache-2.0
//
// The versions of the peer protocol. A node talks to peers of its own version and the two adjacent
// ones, from kPeerVersionOldest on, and sends none of them what it cannot read.
#pragma once

#include <cstdint>

namespace dyno {

// Dyno 0.3.0.
inline constexpr uint16_t kPeerVersion2 = 2;
// Dyno 0.4.0, which has further data types.
inline constexpr uint16_t kPeerVersion3 = 3;
inline constexpr uint16_t kPeerVersionOldest = kPeerVersion2;
inline constexpr uint16_t kPeerVersion = kPeerVersion3;

// What a process says of itself when it greets.
struct PeerTraits {
  uint16_t version = kPeerVersion;
  uint16_t ring_version = 0;  // See RingVersion::to_tell().
  bool takes_hints = false;   // It has started with data, and does not serve yet.
  bool keeps_catalog = false;
};

}  // namespace dyno
