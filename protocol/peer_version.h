// SPDX-License-Identifier: Apache-2.0
//
// The versions of the peer protocol. A node talks to peers of its own version and the two adjacent
// ones, and sends none of them what it cannot read.
#pragma once

#include <cstdint>

namespace dyno {

// Commit 65b616d2.
inline constexpr uint16_t kPeerVersion1 = 1;
// Adds the leaders' logs, news for clients, search, databases beyond 15, documents that reuse
// numbers, the types from number 8 on, and the parts of streams for XNACK and idempotent producers.
inline constexpr uint16_t kPeerVersion2 = 2;
inline constexpr uint16_t kPeerVersion = kPeerVersion2;

// What a process says of itself when it greets.
struct PeerTraits {
  uint16_t version = kPeerVersion;
  uint16_t ring_version = 0;  // See RingVersion::to_tell().
  bool takes_hints = false;   // It has started with data, and does not serve yet.
  bool keeps_catalog = false;
};

}  // namespace dyno
