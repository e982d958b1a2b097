// SPDX-License-Identifier: Apache-2.0
//
// How nodes and racks are numbered, and where a node listens.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace dyno {

using NodeIndex = uint16_t;
inline constexpr NodeIndex kNoNode = 0xffff;
// A rack's number in stamps, 1 to 255.
using RackNumber = uint8_t;
inline constexpr size_t kRacksMax = 255;
inline constexpr size_t kNodesMax = 1024;
inline constexpr size_t kTokensMax = 1024;  // Of one node in ring.seeds.
inline constexpr size_t kNameBytesMax = 64;

// Where a node listens for its peers.
struct PeerAddress {
  std::string host;
  uint16_t port = 0;

  [[nodiscard]] std::string text() const;  // host:port

  friend bool operator==(const PeerAddress&, const PeerAddress&) = default;
};
// Whether `host` is not empty and has no blanks, quotes or control characters.
[[nodiscard]] bool may_be_host(std::string_view host);
// Why a data center or a rack, as `what` says, cannot have the name; empty if it can.
[[nodiscard]] std::string bad_name(std::string_view what, std::string_view name);

}  // namespace dyno
